package wal

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// handleCounter is a file system that counts its open files.
type handleCounter struct {
	disk.FS
	open int
}

type countedHandle struct {
	disk.File
	counter *handleCounter
}

func (c *handleCounter) Create(name string) (disk.File, error) { return c.count(c.FS.Create(name)) }
func (c *handleCounter) Open(name string) (disk.File, error)   { return c.count(c.FS.Open(name)) }

func (c *handleCounter) count(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	c.open++
	return countedHandle{f, c}, nil
}

func (h countedHandle) Close() error {
	h.counter.open--
	return h.File.Close()
}

// Each disk operation between Open and Close fails in turn. No file may remain open.
func TestFailureLeavesNoFileOpen(t *testing.T) {
	for _, mode := range []SyncMode{SyncGroup, SyncNone} {
		for failing, reached := 1, true; reached; failing++ {
			mem := disk.NewMem()
			o, counter := testOptions(mem), &handleCounter{FS: mem}
			o.FS, o.Policy, o.SegmentBytes = counter, Policy{Mode: mode}, 8*blockBytes
			mustCreate(t, o)
			ops := 0
			mem.SetInjector(func(disk.Op) disk.Fault {
				if ops++; ops == failing {
					return disk.Fault{Err: disk.ErrIO}
				}
				return disk.Fault{}
			})
			err := fillSegmentsAndClose(o)
			if counter.open != 0 {
				t.Errorf("sync mode %v, operation %d failed (%v): %d files are open", mode, failing, err, counter.open)
			}
			if reached = ops >= failing; !reached {
				must(t, err)
			}
		}
	}
}

// fillSegmentsAndClose opens an empty log, appends entries that span several segments, and closes the log.
func fillSegmentsAndClose(o Options) error {
	l, _, err := Open(o)
	if err != nil {
		return err
	}
	for i := raft.Index(1); i <= 12 && err == nil; i++ {
		err = l.Append(&raft.Persist{HardState: raft.HardState{Term: 1}, Entries: entries(i, i, 1, blockBytes), MustSync: true})
		if err == nil && i%5 == 0 { // so that only some segments are preallocated
			err = l.RunJobs()
		}
	}
	return errors.Join(err, l.Close())
}
