package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// A log has no segment until it is first opened, and no segment is missing.
func TestInspectNewLog(t *testing.T) {
	fs := disk.NewMem()
	must(t, fs.MkdirAll(testDir))
	if err := Cat(fs, testDir, func(BatchRow) error { return nil }); !errors.Is(err, ErrNew) {
		t.Errorf("Cat of an empty directory returned %v", err)
	}
	o := testOptions(fs)
	mustCreate(t, o)
	if rows := batchRows(t, fs); len(rows) > 0 {
		t.Errorf("Cat reports %+v", rows)
	}
	wantReport := func(parts ...string) {
		t.Helper()
		var out strings.Builder
		must(t, WriteReport(&out, must2(Verify(fs, testDir))(t)))
		for _, part := range parts {
			if !strings.Contains(out.String(), part) {
				t.Errorf("the report lacks %q:\n%s", part, &out)
			}
		}
	}
	wantReport("started 0 times\n", " 0 segments, 0 batches,")
	mustOpen(t, o)
	wantReport("started 1 time\n", " 1 segment, 1 batch,")
}

// The last row is for a segment that may be the newest, but can't be read.
func TestCatStopsAtFirstError(t *testing.T) {
	fs, _, l := emptyLog(t, 4)
	must(t, l.RunJobs())
	appendEntries(t, l, entries(1, 1, 1, 10))
	fs.SetInjector(unreadable(filesWithRole(t, fs, "unused")[0].Name, 0, SegmentBytesMin))
	rows := batchRows(t, fs)
	if last := rows[len(rows)-1]; len(rows) != 4 || last.Problem != readFailed {
		t.Fatalf("Cat reports %+v", rows)
	}
	stop := errors.New("stop")
	for n := 1; n <= len(rows); n++ {
		calls := 0
		err := Cat(fs, testDir, func(BatchRow) error {
			calls++
			if calls == n {
				return stop
			}
			return nil
		})
		if err != stop || calls != n {
			t.Errorf("call %d fails: Cat returned %v after %d calls", n, err, calls)
		}
	}
}

// A snapshot's configuration is no entry, and blocks without a batch are no batch.
func TestInspectResetAndGaps(t *testing.T) {
	fs, _, l := emptyLog(t, 16)
	snapshot := raft.SnapshotMeta{Last: raft.EntryID{Index: 10}, Config: testInitial().Config}
	must(t, l.Append(&raft.Persist{Reset: &snapshot, Entries: entries(11, 11, 0, 10)}))
	zeroed := appendAt(t, l, entries(12, 12, 0, 10))
	appendEntries(t, l, entries(13, 13, 0, 10))
	garbled := appendAt(t, l, entries(14, 14, 0, 10))
	appendEntries(t, l, entries(15, 15, 0, 10))
	loseBlock(t, fs, zeroed)
	must(t, fs.Garbage(segmentPath(garbled.Seq), garbled.Offset(), blockBytes, rand.New(rand.NewPCG(1, 1))))

	var indexes []raft.Index
	var gaps strings.Builder
	for _, b := range batchRows(t, fs) {
		for _, e := range b.Entries {
			indexes = append(indexes, e.ID.Index)
		}
		if b.Gap {
			must(t, WriteBatch(&gaps, b, true))
		}
	}
	if !slices.Equal(indexes, []raft.Index{11, 13, 15}) {
		t.Errorf("Cat reports the entries %v", indexes)
	}
	want := "0000000000000001 @12288     ?? 1 blocks of zeros\n0000000000000001 @20480     ?? 1 blocks without a batch\n"
	if gaps.String() != want {
		t.Errorf("the gaps are printed as\n%swant\n%s", &gaps, want)
	}
	if row := filesWithRole(t, fs, "segment")[0]; row.Batches != 4 || row.Last != 15 {
		t.Errorf("List reports %+v, want 4 batches up to entry 15", row)
	}
}

// A segment's first batch holds its link. Without that batch, the link still leads to an older segment, and is exact for
// the newest segment, whose link the superblock repeats.
func TestListAfterLostLink(t *testing.T) {
	used := usedDisk(t)
	segments := filesWithRole(t, used, "segment")
	for i, want := range segments {
		fs := used.Clone()
		must(t, fs.Zero(testDir+"/"+want.Name, blockBytes, blockBytes))
		got := filesWithRole(t, fs, "segment")[i]
		if got.Link.Seq != want.Link.Seq || i == len(segments)-1 && got.Link != want.Link {
			t.Errorf("%s continues from %v, want %v", want.Name, got.Link, want.Link)
		}
	}
}

// The next batch names only the last entry of a lost batch. Verify reports an unknown term as 0, and doesn't guess.
func TestVerifyAfterLostFirstEntries(t *testing.T) {
	for last, want := range map[raft.Index]raft.Term{1: 5, 2: 0, 3: 0} {
		fs, _, l := emptyLog(t, 16)
		lost := appendAt(t, l, entries(1, last, 5, 10))
		appendEntries(t, l, entries(last+1, last+1, 5, 10))
		must(t, l.Close())
		loseBlock(t, fs, lost)
		if report := must2(Verify(fs, testDir))(t); report.OK() || report.First != (raft.EntryID{Index: 1, Term: want}) {
			t.Errorf("entries 1 to %d are lost: the first entry is %v, want term %d; the problem is %q", last, report.First, want, report.Problem)
		}
	}
}

func TestKindNames(t *testing.T) {
	const want = "[kind(0) append truncate reset repair mark open kind(7)]"
	if got := fmt.Sprint([]Kind{0, 1, 2, 3, 4, 5, 6, 7}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
