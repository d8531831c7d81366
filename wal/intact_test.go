package wal

import (
	"errors"
	"path"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// TestIntactReadsBatchOnce damages one entry of a large batch. The member that gives copies
// of the others serves clients meanwhile: it may not read the batch for each entry.
func TestIntactReadsBatchOnce(t *testing.T) {
	fs := disk.NewMem()
	o := testOptions(fs)
	mustCreate(t, o)
	l, _ := mustOpen(t, o)
	appendEntries(t, l, entries(1, 1000, 1, 100))
	batch := l.state.spans[0]
	must(t, fs.Zero(path.Join(testDir, segmentName(batch.at.Seq)), batch.at.Offset()+int64(batch.bytes)-50, 1))
	reads := 0
	fs.OnOp(func(op disk.Op, _ error) {
		if op.Kind == disk.OpRead {
			reads++
		}
	})
	got, err := l.Intact(Wanted{First: 1, Last: raft.Index(1000)}, 1<<20)
	must(t, err)
	if len(got) != 999 || reads > 3 {
		t.Errorf("%d entries, want 999; %d reads", len(got), reads)
	}
}

// An empty answer would tell a peer that this log lacks the entries.
func TestClosedLogRefusesIntact(t *testing.T) {
	l, _ := mustOpen(t, testOptions(usedDisk(t)))
	must(t, l.Close())
	if _, err := l.Intact(Wanted{First: 1, Last: 2}, 1<<20); !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}
