package wal

import (
	"errors"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// The newest batches are synced, but neither a mark nor the superblock proves that yet. Whichever part of a segment then
// returns I/O errors, Open either refuses or recovers every batch.
func TestReadErrorHidesNoSyncedBatch(t *testing.T) {
	d := newDriver(1)
	d.o.SegmentBytes = 8 * blockBytes
	must(t, d.open())
	for appends := 1; appends <= 12; appends++ {
		next, size := d.acked.last().Index+1, []int{100, blockBytes, 2 * blockBytes, 100, 100}[appends%5]
		must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: entries(next, next, 1, size), MustSync: true}))
		names, err := d.fs.List(testDir)
		must(t, err)
		for _, name := range names {
			if !strings.HasSuffix(name, segmentSuffix) {
				continue
			}
			check := func(from, to int64) {
				if err := openWithReadErrors(d, unreadable(name, from, to)); err != nil {
					t.Fatalf("after %d appends, bytes %d to %d of %s are unreadable: %v", appends, from, to, name, err)
				}
			}
			check(0, d.o.SegmentBytes)
			for at := int64(0); at < d.o.SegmentBytes; at += blockBytes {
				check(at, at+blockBytes)
			}
		}
	}
	if d.log.Stats().Segments < 3 {
		t.Errorf("the log has only %d segments", d.log.Stats().Segments)
	}
}

// Recovery reads a segment more than once. If only the first reads fail, the later ones must not take the batches for free space.
func TestTransientReadErrorHidesNoSyncedBatch(t *testing.T) {
	d := unprovenLog(t)
	for times := 1; times <= 40; times++ {
		if err := openWithReadErrors(d, disk.FailOn(disk.OpRead, segmentName(1), 1, times, disk.ErrIO)); err != nil {
			t.Fatalf("the first %d reads of the segment fail: %v", times, err)
		}
	}
}

// On a full disk, only the newest version of the superblock has the vote.
func TestReadErrorHidesNoPromisedVote(t *testing.T) {
	d := unprovenLog(t)
	for range 2 { // once in each pair of blocks
		must(t, d.promise(raft.HardState{Term: d.acked.hard.Term + 1, Vote: 2}))
		for blocks := range 1 << superBlocks {
			err := openWithReadErrors(d, func(op disk.Op) disk.Fault {
				if op.Kind == disk.OpRead && op.Name == testDir+"/"+superName && blocks>>(op.Offset/blockBytes)&1 == 1 {
					return disk.Fault{Err: disk.ErrIO}
				}
				return disk.Fault{}
			})
			if err != nil {
				t.Errorf("blocks %04b of the superblock are unreadable: %v", blocks, err)
			}
		}
	}
}

// One truncation can remove both copies of the newest version, and leave a copy of the previous version.
func TestTruncatedSuperHidesNoPromisedVote(t *testing.T) {
	d := unprovenLog(t)
	for range 2 { // once in each pair of blocks
		vote := raft.HardState{Term: d.acked.hard.Term + 1, Vote: 2}
		must(t, d.promise(vote))
		for size := int64(0); size < superBlocks*blockBytes; size += blockBytes / 2 {
			o, fs := d.o, d.fs.Clone()
			o.FS = fs
			must(t, fs.Cut(testDir+"/"+superName, size))
			l, rec, err := Open(o)
			if errors.Is(err, ErrHardStateLost) && size < 2*blockBytes {
				continue
			}
			must(t, err)
			if rec.HardState.Term != vote.Term || rec.HardState.Vote != vote.Vote {
				t.Errorf("super is truncated to %d bytes: recovered %+v, want %+v", size, rec.HardState, vote)
			}
			must(t, l.Close())
		}
	}
}

// A new log would recycle the segments.
func TestUnreadableSegmentIsNoNewLog(t *testing.T) {
	d := unprovenLog(t)
	d.fs.Kill()
	must(t, d.fs.Remove(testDir+"/"+superName))
	d.fs.SetInjector(unreadable(segmentName(1), 0, d.o.SegmentBytes))
	if err := Create(d.o, testID, testInitial()); !errors.Is(err, ErrExists) {
		t.Errorf("Create returned %v", err)
	}
}

func TestInspectionShowsReadErrors(t *testing.T) {
	d := unprovenLog(t)
	d.fs.SetInjector(unreadable(segmentName(1), 2*blockBytes, d.o.SegmentBytes))
	var last BatchRow
	must(t, Cat(d.fs, testDir, func(b BatchRow) error { last = b; return nil }))
	if !last.Gap || !strings.Contains(last.Problem, "I/O error") {
		t.Errorf("Cat ends with %+v", last)
	}
	salvage, err := OpenSalvage(d.fs, testDir)
	must(t, err)
	must(t, salvage.Close())
	if reason := salvage.Corrupt.Reason; !strings.Contains(reason, "check the disk") { // holdfast check prints only the reason
		t.Errorf("the reason is %q", reason)
	}
	if _, err := d.log.Read(1, 1, 1); err == nil || !strings.Contains(err.Error(), "check the disk") {
		t.Errorf("Read returned %v", err)
	}

	d.fs.SetInjector(nil)
	next := d.acked.last().Index + 1
	must(t, d.append(&raft.Persist{HardState: d.acked.hard, Entries: entries(next, next, 1, 4*blockBytes), MustSync: true}))
	newest := segmentName(d.log.current().seq)
	d.fs.SetInjector(unreadable(newest, 0, d.o.SegmentBytes))
	rows, err := List(d.fs, testDir)
	must(t, err)
	for _, row := range rows {
		if row.Name == newest && row.Role != "unknown" {
			t.Errorf("List gives the newest segment the role %q", row.Role)
		}
	}
}

// unprovenLog has synced batches in segment 1, after the superblock's durable position.
func unprovenLog(t *testing.T) *driver {
	d := newDriver(1)
	d.o.SegmentBytes = 8 * blockBytes
	must(t, d.open())
	for i := raft.Index(1); i <= 2; i++ {
		must(t, d.append(&raft.Persist{HardState: raft.HardState{Term: 1, Vote: 2}, Entries: entries(i, i, 1, 100), MustSync: true}))
	}
	return d
}

// unreadable fails every read that touches a range of a file.
func unreadable(name string, from, to int64) disk.Injector {
	return func(op disk.Op) disk.Fault {
		if op.Kind == disk.OpRead && op.Name == testDir+"/"+name && op.Offset < to && from < op.Offset+op.Size {
			return disk.Fault{Err: disk.ErrIO}
		}
		return disk.Fault{}
	}
}

// openWithReadErrors opens a copy of the log after a power loss. It returns an error if Open accepts a wrong log, or if a
// refusal changes what a later Open recovers.
func openWithReadErrors(d *driver, faults disk.Injector) error {
	f := d.fork(1)
	f.fs = f.fs.Crash(f.rng, disk.CrashOptions{DropAll: true})
	f.fs.SetInjector(faults)
	f.o.FS = f.fs
	log, found, err := Open(f.o)
	f.fs.SetInjector(nil)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, ErrHardStateLost) || errors.Is(err, disk.ErrIO) {
		log, found, err = Open(f.o)
	}
	if err != nil {
		return err
	}
	return f.acked.check(log, found)
}

// CoveredBy reads the log again, which can fail although OpenSalvage succeeded.
func TestCoveredByUnreadableLog(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	list := entries(1, 3, 1, 100)
	for i := range list {
		appendEntries(t, l, list[i:i+1])
	}
	at := l.state.spans[0].at
	must(t, l.Close())
	must(t, fs.Zero(path.Join(testDir, segmentName(at.Seq)), at.Offset(), blockBytes))
	s, err := OpenSalvage(fs, testDir)
	must(t, err)
	defer s.Close()
	if !s.CoveredBy(list[2].ID()) {
		t.Fatalf("a snapshot of all entries does not cover %v", s.Corrupt)
	}
	fs.SetInjector(disk.FailOn(disk.OpRead, superName, 1, disk.Times, disk.ErrIO))
	if s.CoveredBy(list[2].ID()) {
		t.Error("a snapshot covers a log whose superblock is unreadable")
	}
}

// A batch with a damaged header and a large table takes four reads: its start, its trailer, its table and the data.
func TestReadReportsEachIOError(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	all := entries(1, readHeadBytes/rowBytes, 1, 1)
	at := appendAt(t, l, all)
	must(t, fs.FlipBit(segmentPath(at.Seq), 8*at.Offset()))
	for n := 1; n <= 4; n++ {
		fs.SetInjector(disk.FailOn(disk.OpRead, segmentSuffix, n, 1, disk.ErrIO))
		_, err := l.Read(1, 1, 1)
		if corrupt, ok := errors.AsType[*CorruptError](err); !ok || !strings.Contains(corrupt.Reason, checkDisk) {
			t.Errorf("read %d fails: Read returned %v", n, err)
		}
	}
	fs.SetInjector(nil)
	wantEntries(t, l, all[:1])
}

// Recovery opens a segment three times to find its salt, and once more to replay it. Only the last attempt need succeed.
func TestTransientReadErrorHidesNoNewerFormat(t *testing.T) {
	used := usedDisk(t)
	raiseSegmentFormat(t, used, 1)
	for failing := range 4 {
		fs, opens := used.Clone(), 0
		fs.SetInjector(func(op disk.Op) disk.Fault {
			switch {
			case op.Name != segmentPath(1):
			case op.Kind == disk.OpOpen:
				opens++
			case opens <= failing:
				return disk.Fault{Err: disk.ErrIO}
			}
			return disk.Fault{}
		})
		if _, _, err := Open(testOptions(fs)); !errors.Is(err, ErrVersion) {
			t.Errorf("the first %d attempts fail: Open returned %v", failing, err)
		}
	}
}

// A read error can pass. The second reading then finds damage that the Salvage does not have.
func TestCoveredByIntactLog(t *testing.T) {
	fs, _, l := emptyLog(t, 8)
	first := appendAt(t, l, entries(1, 1, 1, 100))
	appendEntries(t, l, entries(2, 2, 1, 100))
	must(t, l.Close())
	s := must2(OpenSalvage(fs, testDir))(t)
	defer s.Close()
	fs.SetInjector(unreadable(segmentName(first.Seq), first.Offset(), first.Offset()+blockBytes))
	if s.Corrupt != nil || s.CoveredBy(raft.EntryID{Index: 2, Term: 1}) {
		t.Errorf("a snapshot covers the damage of an intact log; Corrupt is %v", s.Corrupt)
	}
}

// badSectorFS fails the reads of one sector of the superblock file. As io.ReaderAt allows, a failed read still returns
// the bytes before that sector.
type badSectorFS struct {
	disk.FS
	at int64
}

type badSectorFile struct {
	disk.File
	at int64
}

func (fs badSectorFS) Open(name string) (disk.File, error) {
	f, err := fs.FS.Open(name)
	if err != nil || name != superPath {
		return f, err
	}
	return badSectorFile{f, fs.at}, nil
}

func (f badSectorFile) ReadAt(p []byte, off int64) (int, error) {
	if f.at < off || f.at >= off+int64(len(p)) {
		return f.File.ReadAt(p, off)
	}
	n, err := f.File.ReadAt(p[:f.at-off], off)
	return n, errors.Join(err, disk.ErrIO)
}

// A superblock ends with zeros, so its checksum can hold although the last sector was not read. The operator must still
// learn that the disk is failing.
func TestUnreadablePaddingOfSuperIsReported(t *testing.T) {
	fs := closedLog(t)
	newest, _, _, _, err := loadSuper(fs, testDir)
	must(t, err)
	at := int64(newest.version%2) * blockBytes
	l, rec := mustOpen(t, testOptions(badSectorFS{fs, at + blockBytes - 512}))
	must(t, l.Close())
	if len(rec.Damage) != 1 || rec.Damage[0].File != superName || rec.Damage[0].Offset != at {
		t.Errorf("the damage is %+v, want the block of %s at byte %d", rec.Damage, superName, at)
	}
}
