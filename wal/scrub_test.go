package wal

import (
	"errors"
	iofs "io/fs"
	"path"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// scrubAll checks every segment that is no longer written to, and returns what it finds.
func scrubAll(t *testing.T, l *Log) (checked int, found *CorruptError) {
	t.Helper()
	for above := uint64(0); ; checked++ {
		s := l.Scrub(above)
		if s == nil {
			return checked, found
		}
		for !s.Step() {
		}
		if err := l.Scrubbed(s); err != nil && !errors.As(err, &found) {
			t.Fatalf("%v is no CorruptError", err)
		}
		above = s.Segment()
	}
}

// Any block of a cold segment that rots is found, with its place, and nothing is found
// in a sound log: neither in what was written in this run nor in that of an earlier one.
func TestScrubFindsAnyRottenBlock(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	fill := func(from, to raft.Index) {
		for i := from; i <= to; i++ {
			appendEntries(t, l, entries(i, i, 1, 100+int(i*997%9000)))
			must(t, l.RunJobs())
		}
	}
	fill(1, 40)
	must(t, l.Close())
	l, _ = mustOpen(t, o)
	fill(41, 80)
	segments, found := scrubAll(t, l)
	if segments < 4 || found != nil {
		t.Fatalf("%d segments checked, found: %v", segments, found)
	}
	rotted := 0
	for _, s := range l.segments[:len(l.segments)-1] {
		name := path.Join(testDir, segmentName(s.seq))
		for block := range int64(s.end) {
			was, err := fs.Peek(name, block*blockBytes, blockBytes)
			must(t, err)
			must(t, fs.Zero(name, block*blockBytes, blockBytes))
			_, found := scrubAll(t, l)
			if found == nil || found.Faults[0].File != segmentName(s.seq) || found.Faults[0].Offset > block*blockBytes {
				t.Fatalf("%s, block %d of zeros: found %v", name, block, found)
			}
			if f := found.Faults[0]; f.Last != l.lastNeededIndex(s.seq) {
				t.Fatalf("the fault %v doesn't reach to the segment's last entry, %d", f, l.lastNeededIndex(s.seq))
			}
			must(t, fs.Poke(name, block*blockBytes, was))
			rotted++
		}
	}
	if rotted < 50 {
		t.Errorf("only %d blocks were tried", rotted)
	}
}

// Errors that say nothing about the disk are no damage: the scrub goes on once they are over.
func TestScrubOutlastsPassingErrors(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	for i := raft.Index(1); i <= 40; i++ {
		appendEntries(t, l, entries(i, i, 1, 5000))
		must(t, l.RunJobs())
	}
	for _, kind := range []disk.OpKind{disk.OpOpen, disk.OpRead} {
		errs := []error{syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM}
		fs.SetInjector(func(op disk.Op) (f disk.Fault) {
			if op.Kind == kind && len(errs) > 0 {
				f.Err, errs = &iofs.PathError{Op: kind.String(), Path: op.Name, Err: errs[0]}, errs[1:]
			}
			return f
		})
		if checked, found := scrubAll(t, l); checked < 2 || found != nil || len(errs) > 0 {
			t.Errorf("%v: %d segments checked, found: %v; errors left: %v", kind, checked, found, errs)
		}
	}
}

// Once a snapshot stands for the entries up to a fault's last one, the damaged segment
// goes, and the log opens again without a word about it.
func TestLogMovesPastDamagedSegment(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	for i := range raft.Index(30) {
		appendEntries(t, l, entries(i+1, i+1, 1, 3000))
		must(t, l.RunJobs())
	}
	second := l.segments[1].seq
	must(t, fs.Zero(path.Join(testDir, segmentName(second)), blockBytes, blockBytes))
	_, found := scrubAll(t, l)
	if found == nil {
		t.Fatal("nothing found")
	}
	upTo := found.Faults[0].Last
	must(t, l.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: upTo, Term: 1}, Config: testInitial().Config}, upTo+1))
	must(t, l.RunJobs())
	if _, found := scrubAll(t, l); found != nil {
		t.Errorf("still found: %v", found)
	}
	must(t, l.Close())
	_, rec := mustOpen(t, o)
	if len(rec.Damage) > 0 || rec.First != upTo+1 || rec.Last != 30 {
		t.Errorf("the log opens with [%d, %d], damage %v", rec.First, rec.Last, rec.Damage)
	}
}

// A segment that the log lets go while it is being read is no damage.
func TestScrubOfARecycledSegment(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	for i := range raft.Index(30) {
		appendEntries(t, l, entries(i+1, i+1, 1, 3000))
		must(t, l.RunJobs())
	}
	s := l.Scrub(0)
	must(t, l.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: 20, Term: 1}, Config: testInitial().Config}, 21))
	must(t, l.RunJobs())
	for !s.Step() {
	}
	if s.problem == nil {
		t.Fatal("the file is still there: nothing is tried")
	}
	if err := l.Scrubbed(s); err != nil {
		t.Errorf("found: %v", err)
	}
}

// A conflict has cut the log to below where the next segment began. What stands for a damaged
// segment must be there now: in a cluster without writes nothing else comes.
func TestCoverEndsWithTheLog(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	for i := range raft.Index(30) {
		appendEntries(t, l, entries(i+1, i+1, 1, 3000))
		must(t, l.RunJobs())
	}
	must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 2}, Truncate: 3, Entries: entries(3, 3, 2, 10), MustSync: true}))
	must(t, fs.Zero(path.Join(testDir, segmentName(l.segments[len(l.segments)-3].seq)), blockBytes, blockBytes))
	_, found := scrubAll(t, l)
	if found == nil {
		t.Fatal("nothing found")
	}
	if to := l.CoverTo(found.Faults[0]); to != 3 {
		t.Errorf("a snapshot up to %d is needed, the log ends at 3", to)
	}
}

// A segment's end is recorded in the next segment. If that file is lost and its entries are repaired, the older
// segment stays in the log, and must still be scrubbed.
func TestScrubSegmentBeforeLostSegment(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 64 << 10
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	list := entries(1, 40, 1, 5000)
	for i := range list {
		appendEntries(t, l, list[i:i+1])
		must(t, l.RunJobs())
	}
	before, lost := l.segments[1], l.segments[2]
	must(t, l.Close())
	must(t, fs.Delete(path.Join(testDir, segmentName(lost.seq))))
	m, err := OpenRepair(o)
	must(t, err)
	m.Put(list)
	must(t, m.Finish())
	l, _ = mustOpen(t, o)
	if _, found := scrubAll(t, l); found != nil {
		t.Fatalf("after the repair: %v", found)
	}
	must(t, fs.Zero(path.Join(testDir, segmentName(before.seq)), int64(before.end-1)*blockBytes, blockBytes))
	if _, found := scrubAll(t, l); found == nil || found.Faults[0].File != segmentName(before.seq) {
		t.Errorf("the last block of %s is damaged; found %v", segmentName(before.seq), found)
	}
}

// Votes alone can fill a segment. Only a compaction drops that segment, and index 0 would ask for none.
func TestCoverSegmentWithoutEntries(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	var state raft.HardState
	for len(l.segments) < 3 {
		state.Term++
		must(t, l.Append(&raft.Persist{HardState: state, MustSync: true}))
		must(t, l.RunJobs())
	}
	must(t, l.Append(&raft.Persist{HardState: state, Entries: entries(1, 3, state.Term, 10), MustSync: true}))
	must(t, fs.Zero(path.Join(testDir, segmentName(l.segments[0].seq)), blockBytes, blockBytes))
	_, found := scrubAll(t, l)
	if found == nil {
		t.Fatal("the scrubber found no corruption")
	}
	if to := l.CoverTo(found.Faults[0]); to != 1 {
		t.Errorf("the snapshot must reach index %d, want 1", to)
	}
}

// A segment takes several steps. The fault begins with the damaged batch, wherever that batch is.
func TestScrubReportsEntriesFromTheDamage(t *testing.T) {
	const batchBlocks = readChunkBytes / blockBytes / 2
	fs, _, l := emptyLog(t, 2+3*batchBlocks)
	for i := raft.Index(1); i <= 4; i++ { // entry 4 starts the next segment
		appendEntries(t, l, entries(i, i, 0, dataBytesFor(batchBlocks)))
	}
	for i := raft.Index(3); i >= 1; i-- {
		damageEntry(t, fs, i)
		if _, found := scrubAll(t, l); found == nil || found.Faults[0].First != i || found.Faults[0].Last != 3 {
			t.Errorf("entries %d to 3 are damaged; found %v", i, found)
		}
	}
}

// The newest segment can't be dropped, so a snapshot need only cover its corrupt entries.
func TestCoverNewestSegment(t *testing.T) {
	fs, _, l := emptyLog(t, 8)
	lost := appendAt(t, l, entries(1, 2, 1, 10))
	appendEntries(t, l, entries(3, 4, 1, 10))
	loseBlock(t, fs, lost)
	_, err := l.Read(1, 4, 1<<20)
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || l.CoverTo(corrupt.Faults[0]) != 2 {
		t.Errorf("a snapshot up to entry 2 doesn't cover %v", err)
	}
}
