package snapshotpolicy

import "math"

// This file fits a member's files into the disk space that the driver reports (Policy.DiskSpace). Three snapshots come
// first: the two that are retained, and the next. The WAL gets the rest:
//
//	older snapshot     newest snapshot     next snapshot begins    ... and is durable
//	      ├──── interval ────┼──── interval ────┼── current ──┼── margin ──┼── preallocated ──┤
//	      ├──────────────────────── segments ─────────────────┤
//
// The limits only start snapshots, shorten the log for followers, and pace a follower that is catching up. A reported
// size can be wrong, so it never causes a refusal. reclaim.go handles a disk that is really full.

// diskBudget is the space for the WAL, in segments.
type diskBudget struct {
	// interval is the number of segments that may fill between two snapshots.
	interval int
	// segments is the length of the log beyond which a snapshot is due.
	segments int
	// files also counts the preallocated segment, and those that fill during a snapshot.
	files int
}

// segmentsUnlimited fits an int on every platform.
const segmentsUnlimited = math.MaxInt32 / 4

// nextBytes estimates the size of the next snapshot: the state, compressed as well as in the newest snapshot.
func (p *Policy) nextBytes() int64 {
	if p.bytes == 0 || p.bytes >= p.newestStateBytes {
		return p.state.Bytes
	}
	return int64(float64(p.state.Bytes) * float64(p.bytes) / float64(p.newestStateBytes))
}

// budget divides the reported disk space. However small that space is, an interval has at least one segment and a
// quarter of a snapshot's size, which bounds the bytes written to snapshots.
func (p *Policy) budget() diskBudget {
	if p.diskBytes <= 0 {
		return diskBudget{interval: segmentsUnlimited / 2, segments: segmentsUnlimited, files: segmentsUnlimited}
	}
	inSegments := func(bytes int64) int { return int(min(max(bytes, 0)/p.cfg.SegmentBytes, segmentsUnlimited)) }
	next := p.nextBytes()
	forSnapshots := max(p.olderBytes, next) + max(p.bytes, next) + next
	if p.cfg.LogHasOwnVolume {
		forSnapshots = p.olderBytes + p.bytes // diskBytes includes these files
	}
	files := inSegments(p.diskBytes - forSnapshots)
	segments := files - 2 - inSegments(next/2) // see replica.Apply.signalLate
	interval := max((segments-1)/2, inSegments(next/4)+1)
	return diskBudget{interval: interval, segments: max(segments, 2*interval+1), files: files}
}

// cramped reports whether the disk has no space for the usual interval between snapshots.
func (p *Policy) cramped() bool {
	return p.diskBytes > 0 && int64(p.budget().interval)*p.cfg.SegmentBytes < p.intervalMin()
}

// overBudget reports whether the WAL needs a snapshot to stay within its budget.
func (p *Policy) overBudget() bool {
	b, use := p.budget(), p.use
	return use.Recent > b.interval || use.All > b.segments
}

// HoldsWrite reports whether the next write must wait for a snapshot, because the write would take the WAL beyond its
// budget. Only a follower that is catching up waits: it receives entries faster than snapshots can release them, and no
// commit needs its disk. The follower applies the waiting entries, so a snapshot can end the wait (skip_ahead.go).
func (p *Policy) HoldsWrite(m *Member) bool {
	if !m.WriteMayWait || p.noSpace || m.Now < p.notBefore {
		return false
	}
	// The log stays two segments below its usual limit: the reset may start a segment, and the waiting entries may enlarge
	// the snapshot.
	segments := p.use.All + int(m.WriteBytes/p.cfg.SegmentBytes) + 1
	return segments > max(2*p.budget().interval-1, 2)
}

// sparesSpace returns the number of spare segments that leave space for the next snapshot.
func (p *Policy) sparesSpace() int {
	used := p.use.All
	if p.ready != nil {
		used = p.use.Recent // a compaction is about to release the others
	}
	return max(p.budget().files-used-1, 1)
}
