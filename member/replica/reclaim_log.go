package replica

import (
	"errors"
	"fmt"
	"path"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// This file is the log actor's part in recovering from a full disk (see member/internal/snapshotpolicy/reclaim.go).

// reclamation is a reclaimEvent in progress. The core requests no compaction meanwhile.
type reclamation struct {
	ask reclaimEvent
	// Before the second copy is given up, the newest snapshot and then each later segment is read from the disk.
	reading    fileScrub
	jobRunning bool
	// result is sent once the WAL has released its files, so that a snapshot finds the space.
	result *reclaimedEvent
}

// reportSpace tells the core that files have been released, or that the WAL can't grow. It waits for the WAL's
// background jobs, which may be about to find space.
func (l *Log) reportSpace(out *Output) {
	if !l.wal.Settled() {
		return
	}
	switch r := l.reclaiming; {
	case r == nil && l.cannotGrow():
		out.Events = append(out.Events, walFullEvent{Use: l.use(), Refusing: l.wal.Stats().Low || len(l.waiting) > 0})
	case r != nil && r.result != nil:
		r.result.Use = l.use()
		l.endReclamation(*r.result, out)
	}
}

func (l *Log) cannotGrow() bool { return l.wal.Stats().Full || len(l.waiting) > 0 }

func (l *Log) endReclamation(result reclaimedEvent, out *Output) {
	l.reclaiming = nil
	out.Events = append(out.Events, result)
}

// reclaim frees the requested space with as little loss as possible, or frees nothing.
func (l *Log) reclaim(ev reclaimEvent, out *Output) error {
	l.reclaiming = &reclamation{ask: ev}
	older := l.wal.Snapshot()
	switch {
	case older.Last.Index > l.newest.Last.Index: // recovery has fallen back to an even older state
	case l.removeStrays(ev) || l.freedBy(l.firstAfter(older)) >= max(ev.SnapshotBytes, 1):
		return l.release(older, out)
	case ev.SecondCopy && older.Last != l.newest.Last &&
		l.freedBy(l.firstAfter(l.newest))+ev.OlderBytes >= max(ev.SnapshotBytes, ev.LeastBytes):
		l.reclaiming.reading = l.scrub.dir.Scrub(l.newest.Last)
		return nil
	}
	l.endReclamation(reclaimedEvent{}, out)
	return nil
}

// removeStrays deletes the snapshots that were written or received but never used, and reports whether there were any. A
// crash before the reset of the log leaves such a file. The member has applied the entries of a stray, so the file holds
// nothing unique, and Raft can no longer install the file.
func (l *Log) removeStrays(ev reclaimEvent) (removed bool) {
	// The core doesn't adopt the snapshot of a compaction that a leader's snapshot has overtaken, but the WAL depends on it.
	newest := max(ev.Newest, l.newest.Last.Index)
	infos, _ := l.scrub.dir.List() // after an error, the next reclaimEvent tries again
	for _, info := range infos {
		stray := newest < info.Last.Index && info.Last.Index <= ev.Applied && !l.abandoned.has(info.Last)
		if stray && l.scrub.dir.Remove(info.Last) == nil {
			removed = true
		}
	}
	return removed
}

// firstAfter returns the log's first index after a compaction for the given snapshot. The WAL may refuse a snapshot
// without members (see Log.compact).
func (l *Log) firstAfter(meta raft.SnapshotMeta) raft.Index {
	if len(meta.Config.Config.Members) == 0 {
		return 0
	}
	return meta.Last.Index + 1
}

// freedBy returns the bytes of the segments before the given index, and of the spares if a snapshot needs the space.
func (l *Log) freedBy(first raft.Index) int64 {
	segments := l.wal.SegmentsFrom(0) - l.wal.SegmentsFrom(first)
	if l.reclaiming.ask.SnapshotBytes > 0 {
		segments += l.wal.Stats().Spares
	}
	return int64(segments) * l.cfg.SegmentBytes
}

// release deletes everything before the snapshot `oldest`, and reserves the requested space.
func (l *Log) release(oldest raft.SnapshotMeta, out *Output) error {
	ask, first := l.reclaiming.ask, l.firstAfter(oldest)
	result := &reclaimedEvent{
		Freed: true, Newest: l.newest, Reserved: ask.SnapshotBytes > 0, Incoming: ask.Incoming, GaveUp: oldest.Last != l.wal.Snapshot().Last,
	}
	if result.Reserved {
		excess := l.freedBy(first) - ask.SnapshotBytes
		if result.GaveUp {
			excess += ask.OlderBytes
		}
		l.wal.StopGrowing(int(max(excess, 0) / l.cfg.SegmentBytes))
	}
	if first > 0 {
		if err := l.compactTo(oldest, first, result.GaveUp); err != nil {
			return err
		}
	}
	result.First = l.wal.Stats().First
	result.Retained = measureRetained(l.wal, oldest.Last.Index, l.newest.Last.Index)
	l.reclaiming.result = result
	l.reportSpace(out)
	return nil
}

// compactTo compacts the WAL. Only giving up the second copy may delete snapshots: after an interrupted compaction, the
// WAL names a snapshot that no longer exists, and the second copy is a later file.
func (l *Log) compactTo(oldest raft.SnapshotMeta, first raft.Index, deleteOlder bool) error {
	if err := l.wal.Compact(oldest, first); err != nil {
		return err
	}
	l.wal.CountFrom(l.newest.Last.Index)
	if !deleteOlder {
		return nil
	}
	return l.retireOlder(oldest.Last, l.newest.Last)
}

// verifyStepsMax bounds the pieces of 256 KiB that one job reads. Writes wait for the result, so a job starts at every tick.
const verifyStepsMax = 32

func (r *reclamation) awaitsTick() bool { return r != nil && r.reading != nil && !r.jobRunning }

// verifyNext starts a job that continues to verify the files that will remain without the second copy.
func (l *Log) verifyNext(out *Output) {
	r := l.reclaiming
	if !r.awaitsTick() {
		return
	}
	r.jobRunning = true
	steps, over := 0, false
	out.Jobs = append(out.Jobs, Job{
		Name: "scrub", Owner: ToLog,
		Step: func() (bool, error) {
			over = r.reading.Step()
			steps++
			return over || steps == verifyStepsMax, nil
		},
		Finish: func(_ error, out *Output) {
			r.jobRunning = false
			if !over {
				return
			}
			if err := l.fileVerified(out); err != nil {
				out.Fatal = err
			}
		},
	})
}

// fileVerified continues with the next segment, or gives up the second copy after the last segment. Damage is reported
// like any other, and keeps the core from asking again.
func (l *Log) fileVerified(out *Output) error {
	r := l.reclaiming
	file := r.reading
	r.reading = nil
	replaced := l.wal.Snapshot().Last == l.newest.Last // by a leader's snapshot
	if replaced || !l.scrubbed(file, out) || !r.ask.Incoming && !l.cannotGrow() {
		l.endReclamation(reclaimedEvent{}, out)
		return nil
	}
	above := uint64(0)
	if segment, ok := file.(*wal.Scrub); ok {
		above = segment.Segment()
	}
	if next := l.wal.ScrubFrom(l.newest.Last.Index+1, above); next != nil {
		r.reading = next
		return nil
	}
	// After a kill, the newest snapshot's name may exist only in the page cache.
	switch err := l.cfg.FS.SyncDir(path.Join(l.cfg.Dir, SnapshotDir)); {
	case errors.Is(err, vfs.ErrNoSpace):
		l.endReclamation(reclaimedEvent{}, out)
		return nil
	case err != nil:
		return fmt.Errorf("%w: sync the snapshot directory: %w", wal.ErrFailed, err)
	}
	return l.release(l.newest, out)
}

// removeUnfinished deletes the snapshot files whose writing or transfer was interrupted, and reports whether there were any.
func removeUnfinished(cfg *Config) (removed bool) {
	dir := path.Join(cfg.Dir, SnapshotDir)
	names, _ := cfg.FS.List(dir) // after an error, the caller reports the full disk
	for _, name := range names {
		if snapshot.IsUnfinished(name) && cfg.FS.Remove(path.Join(dir, name)) == nil {
			removed = true
		}
	}
	return removed
}
