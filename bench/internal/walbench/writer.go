package walbench

import (
	"cmp"
	"errors"
	"os"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// writer owns a log, as the log actor of a member does; it is a harness.Worker.
type writer struct {
	log     *wal.Log
	gate    *batching.Gate
	worker  Worker
	setting setting
	dir     string
	entries []raft.Entry // of one step; only their indexes change
	last    raft.Index
	term    raft.Term
	cut     int64 // bytes after which a snapshot takes the place of a log that is recycled
	left    int64 // bytes that a log with fresh segments may still grow by
}

// Step appends the records that wait, in the batches that the policy wants.
func (w *writer) Step() error {
	if w.setting.fresh && w.left < int64(w.setting.batch*w.setting.entry) {
		return harness.ErrFull
	}
	for i := range w.entries {
		e := &w.entries[i]
		e.Index, e.Term = w.last+1+raft.Index(i), w.term
		e.CRC = raft.EntryCRC(*e)
	}
	if hold, timer := w.gate.HoldEntries(len(w.entries), w.setting.batch*w.setting.entry, false); hold {
		time.Sleep(timer.Wait) // no more records come, so nothing ends the wait early
	}
	batch := cmp.Or(w.gate.Writing(len(w.entries)), len(w.entries))
	before := w.log.Stats().Bytes
	for from := 0; from < len(w.entries); from += batch {
		if err := w.log.Append(&raft.Persist{HardState: raft.HardState{Term: w.term}, Entries: w.entries[from:min(from+batch, len(w.entries))], MustSync: true}); err != nil {
			return err
		}
	}
	w.gate.Written()
	w.last += raft.Index(len(w.entries))
	w.left -= int64(w.log.Stats().Bytes - before)
	return w.upkeep()
}

// upkeep cuts the log and keeps the worker busy, as a member does.
func (w *writer) upkeep() error {
	if !w.setting.fresh && int64(w.log.Stats().BytesSinceSnapshot) > w.cut {
		if err := w.log.Compact(raft.SnapshotMeta{Last: raft.EntryID{Index: w.last, Term: w.term}}, w.last+1); err != nil {
			return err
		}
	}
	return w.worker.Exchange(w.log)
}

// Close leaves a log that opens quickly, or nothing.
func (w *writer) Close() error {
	err := w.worker.Stop(w.log)
	if err == nil {
		err = w.log.RunJobs()
	}
	err = errors.Join(err, w.log.Close())
	if w.setting.fresh {
		err = errors.Join(err, os.RemoveAll(w.dir))
	}
	return err
}
