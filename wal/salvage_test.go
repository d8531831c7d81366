package wal

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/disktest"
	"github.com/holdfast-db/holdfast/raft"
)

// salvagedAfter returns the intact entries that follow the given entry.
func salvagedAfter(fs disk.FS, after raft.EntryID) (got []raft.Entry, err error) {
	s, err := OpenSalvage(fs, testDir)
	if err != nil {
		return nil, err
	}
	err = s.Each(after, func(e raft.Entry) error {
		got = append(got, e)
		return nil
	})
	return got, errors.Join(err, s.Close())
}

func TestDiskErrorsInSalvageAreReported(t *testing.T) {
	disktest.FailEach(t, closedLog(t), func(fs disk.FS) (any, error) { return salvagedAfter(fs, raft.EntryID{}) })
}

// Entries are useful only after a snapshot that they continue.
func TestSalvageNeedsTheEntryBefore(t *testing.T) {
	fs := usedDisk(t)
	for after, want := range map[raft.EntryID][]raft.Entry{
		{Index: 9, Term: 1}:  entries(10, 12, 1, 100),
		{Index: 9, Term: 2}:  nil,
		{Index: 13, Term: 1}: nil,
	} {
		if err := sameEntries(must2(salvagedAfter(fs, after))(t), want); err != nil {
			t.Errorf("after %v: %v", after, err)
		}
	}
}

func TestEachStopsAtFirstError(t *testing.T) {
	s := must2(OpenSalvage(usedDisk(t), testDir))(t)
	defer s.Close()
	stop, calls := errors.New("stop"), 0
	err := s.Each(raft.EntryID{}, func(raft.Entry) error {
		calls++
		return stop
	})
	if err != stop || calls != 1 {
		t.Errorf("Each returned %v after %d calls", err, calls)
	}
}

// OpenSalvage takes no lock, so a copy of another history can replace a batch while the Salvage is open.
func TestSalvageOfReplacedBatch(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	at := appendAt(t, l, entries(1, 2, 1, 10))
	s := must2(OpenSalvage(fs, testDir))(t)
	defer s.Close()
	mark := header{kind: KindMark, pos: at}
	must(t, fs.Poke(segmentPath(at.Seq), at.Offset(), new(encoder).encode(&mark, nil, l.current().salt)))
	if got := s.Intact(Wanted{First: 1, Last: 2}, 1<<20); len(got) > 0 {
		t.Errorf("Intact returned %v", got)
	}
	if err := s.Each(raft.EntryID{}, func(raft.Entry) error { return nil }); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Each returned %v", err)
	}
}

// Without the superblock, the log starts in the oldest segment whose header is readable.
func TestSalvageWithoutSuperblock(t *testing.T) {
	fs := usedDisk(t)
	segments := filesWithRole(t, fs, "segment")
	must(t, fs.Delete(superPath))
	must(t, fs.Cut(testDir+"/"+segments[0].Name, 0))
	s := must2(OpenSalvage(fs, testDir))(t)
	must(t, s.Close())
	first := segments[1].First
	if !s.OnlySuper || s.First.Index != first {
		t.Errorf("the log starts at %v, want %d, with the problem %q", s.First, first, s.Problem)
	}
	must(t, sameEntries(must2(salvagedAfter(fs, raft.EntryID{Index: first - 1, Term: 1}))(t), entries(first, 12, 1, 100)))

	for _, name := range must2(fs.List(testDir))(t) {
		if IsName(name) {
			must(t, fs.Cut(testDir+"/"+name, 0))
		}
	}
	must(t, must2(fs.Create(superPath))(t).Close())
	if _, err := OpenSalvage(fs, testDir); !errors.Is(err, ErrHardStateLost) {
		t.Errorf("without any segment header: %v", err)
	}
}

// No segment has the number 0, but the first segment's link names that number. Without the superblock, a stray file can
// make the log start there.
func TestSalvageWithStraySegmentZero(t *testing.T) {
	fs := usedDisk(t)
	must(t, fs.Delete(superPath))
	stray := must2(fs.Create(segmentPath(0)))(t)
	must2(stray.WriteAt(must2(fs.Peek(segmentPath(1), 0, blockBytes))(t), 0))(t)
	must(t, stray.Close())
	fs.SetInjector(disk.FailOn(disk.OpOpen, segmentName(0), 100, disk.Times, disk.ErrIO)) // ends an endless search
	must(t, sameEntries(must2(salvagedAfter(fs, raft.EntryID{}))(t), entries(1, 12, 1, 100)))
}

// The oldest segment begins after entry 4, and then has a reset to entry 2. The superblock and the reset's batch are
// lost, but the later batches still continue the reset's last entry.
func TestSalvageAfterLostReset(t *testing.T) {
	for last := raft.Index(3); last <= 5; last++ {
		d := newDriver(1)
		must(t, d.open())
		d.write(t, 1, 4, 1, 1)
		d.write(t, 5, 8, 1, 1)
		snapshot := raft.SnapshotMeta{Last: raft.EntryID{Index: 2, Term: 2}, Config: testInitial().Config}
		must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 2, Commit: 2}, Reset: &snapshot, Entries: entries(3, last, 2, 50)}))
		lost := d.log.state.spans[0].at
		d.write(t, last+1, 9, 2, 2)
		d.killAndLose(t, lost)
		must(t, d.fs.Delete(superPath))
		if err := sameEntries(must2(salvagedAfter(d.fs, d.acked.id(last)))(t), entries(last+1, 9, 2, 50)); err != nil {
			t.Errorf("the reset's batch ends at entry %d: %v", last, err)
		}
	}
}
