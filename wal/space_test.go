package wal

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// dataBytesFor returns the size of an entry whose batch fills the given number of blocks exactly.
func dataBytesFor(blocks int) int { return blocks*blockBytes - 2*headerBytes - int(tableBytes(1)) }

// compactBefore discards the entries before first, for a snapshot that ends at the log's last entry.
func compactBefore(t *testing.T, l *Log, first raft.Index) {
	t.Helper()
	must(t, l.Compact(raft.SnapshotMeta{Last: l.state.last, Config: testInitial().Config}, first))
}

// releasedLog returns a log in which a compaction has just released more than three segments, and may keep three spares.
func releasedLog(t *testing.T) (*disk.Mem, *Log) {
	fs, _, l := emptyLog(t, 4)
	l.SetSparesMax(3)
	for i := raft.Index(1); i <= 18; i++ {
		appendEntries(t, l, entries(i, i, 1, 10))
		must(t, l.RunJobs())
	}
	compactBefore(t, l, 19)
	return fs, l
}

func TestSparesNeverExceedTheLimit(t *testing.T) {
	fs, l := releasedLog(t)
	for j := l.Job(); j != nil; j = l.Job() {
		for !j.Step() {
		}
		must(t, l.Finish(j))
		if spares := filesWithRole(t, fs, "spare"); len(spares) > 3 {
			t.Errorf("%d spares after a %v job", len(spares), j.Kind)
		}
	}
	for limit := 3; limit >= 2; limit-- {
		l.SetSparesMax(limit)
		must(t, l.RunJobs())
		if spares := filesWithRole(t, fs, "spare"); len(spares) != limit {
			t.Errorf("%d spares, want %d", len(spares), limit)
		}
	}
	fs.SetInjector(disk.FailOn(disk.OpRemove, spareSuffix, 1, 1, disk.ErrIO))
	l.SetSparesMax(1)
	must(t, l.RunJobs())
	if n := l.Stats().RecycleErrors; n != 1 {
		t.Errorf("%d errors are counted for a spare that can't be removed", n)
	}
}

func TestStopGrowingLeavesTheFreeSpace(t *testing.T) {
	fs, l := releasedLog(t)
	l.StopGrowing(1)
	must(t, l.RunJobs())
	if spares := filesWithRole(t, fs, "spare"); len(spares) != 1 {
		t.Errorf("%d spares, want 1", len(spares))
	}
	used := fs.Used()
	appendNext := func() error {
		return errors.Join(l.RunJobs(), l.Append(appendOf(commandAt(l.Stats().Last+1, 2))))
	}
	var err error
	for err == nil && fs.Used() <= used {
		err = appendNext()
	}
	if !errors.Is(err, ErrNoSpace) || fs.Used() > used {
		t.Fatalf("the log has gone from %d to %d bytes, and Append returned %v", used, fs.Used(), err)
	}
	l.ResumeGrowing()
	must(t, appendNext())
}

func TestSegmentsFromPredictsCompaction(t *testing.T) {
	fs := usedDisk(t)
	l, _ := mustOpen(t, testOptions(fs))
	for first := raft.Index(1); first <= 13; first++ {
		predicted := l.SegmentsFrom(first)
		compactBefore(t, l, first)
		must(t, l.RunJobs())
		if kept := len(filesWithRole(t, fs, "segment")); kept != predicted {
			t.Errorf("a compaction to entry %d keeps %d segments, but %d were predicted", first, kept, predicted)
		}
	}
}

func TestFullDiskTakesBatchThatFillsTheReserve(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	must(t, l.RunJobs())
	fs.SetSpace(fs.Used())
	all := entries(1, 1, 0, dataBytesFor(3))
	appendEntries(t, l, all)
	wantEntries(t, l, all)
}

// The vote's second copy needs a block of its own. Without that block, the first copy suffices.
func TestFullDiskTakesVoteInLastBlock(t *testing.T) {
	fs, o, l := emptyLog(t, 4)
	fs.SetSpace(fs.Used())
	appendEntries(t, l, entries(1, 1, 0, 10))
	if left := l.Stats().BytesLeft; left != blockBytes {
		t.Fatalf("%d bytes are left", left)
	}
	vote := raft.HardState{Term: 1, Vote: 2}
	must(t, l.Append(&raft.Persist{HardState: vote}))
	fs.PowerLoss(rand.New(rand.NewPCG(1, 1)), disk.CrashOptions{DropAll: true})
	fs.SetSpace(-1)
	if _, rec := mustOpen(t, o); rec.HardState != vote {
		t.Errorf("recovered %+v, want %+v", rec.HardState, vote)
	}
}

func TestOpenNeedsOnlyTheSmallestSegment(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	o.SegmentBytes = 4 * SegmentBytesMin
	mustCreate(t, o)
	fs.SetSpace(fs.Used() + SegmentBytesMin)
	l, _ := mustOpen(t, o)
	must(t, l.Close())
}

// Preallocation syncs a large segment in parts, so that the log's own syncs wait behind few zeros. No failed sync may be
// followed by another sync of the file, which would report success.
func TestPreallocationFailsAtEachSync(t *testing.T) {
	for n := 1; n <= 2; n++ {
		fs, _, l := emptyLog(t, (zeroSyncBytes+zeroStepBytes)/blockBytes)
		fs.SetInjector(disk.FailOn(disk.OpSync, newSuffix, n, 1, disk.ErrIO))
		if err := l.RunJobs(); !errors.Is(err, ErrFailed) {
			t.Errorf("sync %d fails: RunJobs returned %v", n, err)
		}
	}
}

// Discarded segments stay discarded, even if a later Compact asks to keep their entries before the jobs have run.
func TestCompactNeverMovesTheStartBack(t *testing.T) {
	const last = 12
	used := usedDisk(t)
	for name, discard := range map[string]func(*Log){
		"a compaction": func(l *Log) { compactBefore(t, l, last+1) },
		"a reset": func(l *Log) {
			snapshot := raft.SnapshotMeta{Last: raft.EntryID{Index: 50, Term: 1}, Config: testInitial().Config}
			must(t, l.Append(&raft.Persist{HardState: raft.HardState{Term: 1, Commit: 50}, Reset: &snapshot, MustSync: true}))
		},
	} {
		for first := raft.Index(1); first <= last; first++ {
			fs := used.Clone()
			l, _ := mustOpen(t, testOptions(fs))
			discard(l)
			compactBefore(t, l, first)
			must(t, l.RunJobs())
			must(t, l.Close())
			if segments := filesWithRole(t, fs, "segment"); len(segments) != 1 {
				t.Errorf("after %s and a Compact that keeps entry %d, the log has %d segments, want 1", name, first, len(segments))
			}
		}
	}
}
