package wal

import "github.com/holdfast-db/holdfast/raft"

// This file lets the owner of a log on a small or full disk measure and limit the space that the log takes.

// Snapshot returns the oldest snapshot that the log depends on, as last passed to [Log.Compact] or installed.
func (l *Log) Snapshot() raft.SnapshotMeta { return l.state.snapshot }

// SegmentsFrom returns the number of segments that the log would keep after a [Log.Compact] to the given first index.
// A segment that was enlarged for one batch counts as several segments. Spares and the preallocated segment don't count.
func (l *Log) SegmentsFrom(first raft.Index) (segments int) {
	usual := uint32(l.o.SegmentBytes / blockBytes)
	for i := len(l.segments) - 1; i >= 0; i-- {
		s := &l.segments[i]
		segments++
		if blocks := max(s.blocks, s.end); blocks > usual {
			segments += int((blocks - 1) / usual)
		}
		if l.startsAt(i, first) {
			break
		}
	}
	return segments
}

// startsAt reports whether a log with the given first index needs no segment before l.segments[i].
func (l *Log) startsAt(i int, first raft.Index) bool {
	return l.segments[i].base < first || l.segments[i].seq <= l.super.start
}

// Settled reports whether no background job is due or running. The segments that a compaction has released are then
// recycled or removed, and Stats.Full accounts for that space.
func (l *Log) Settled() bool {
	running := l.running.super || l.running.prepare || l.running.recycle
	return !running && !l.due.super && !l.wantsPrepare() && !l.wantsRecycle()
}

// StopGrowing leaves the disk's free space to another file, such as a snapshot, until [Log.ResumeGrowing]. Meanwhile
// the log keeps at most the given number of spares, and behaves as on a full disk once it has used those spares.
func (l *Log) StopGrowing(spares int) {
	l.stopped = true
	l.sparesWhileStopped = spares
}

// ResumeGrowing ends the effect of [Log.StopGrowing].
func (l *Log) ResumeGrowing() {
	l.stopped = false
	l.retryPrepare = true
}

func (l *Log) sparesMax() int {
	if l.stopped {
		return min(l.o.SparesMax, l.sparesWhileStopped)
	}
	return l.o.SparesMax
}
