package wal

import (
	"errors"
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
				if err := openWithReadErrors(d, testDir+"/"+name, from, to); err != nil {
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

// openWithReadErrors opens a copy of the log after a power loss. It returns an error if Open accepts a wrong log.
func openWithReadErrors(d *driver, name string, from, to int64) error {
	f := d.fork(1)
	f.fs = f.fs.Crash(f.rng, disk.CrashOptions{DropAll: true})
	f.fs.SetInjector(func(op disk.Op) disk.Fault {
		if op.Kind == disk.OpRead && op.Name == name && op.Offset < to && from < op.Offset+op.Size {
			return disk.Fault{Err: disk.ErrIO}
		}
		return disk.Fault{}
	})
	f.o.FS = f.fs
	log, found, err := Open(f.o)
	if errors.Is(err, ErrCorrupt) || errors.Is(err, disk.ErrIO) {
		return nil
	}
	if err != nil {
		return err
	}
	f.fs.SetInjector(nil)
	return f.acked.check(log, found)
}
