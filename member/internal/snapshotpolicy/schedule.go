package snapshotpolicy

import (
	"cmp"

	"github.com/holdfast-db/holdfast/wal"
)

// This file sets the interval between snapshots, and how many spare segments the WAL keeps.
//
// A member that writes a snapshot of S bytes after every T bytes of WAL writes 1 + S/T bytes for each byte of WAL. A
// longer interval T therefore saves writes, but a restart replays up to T bytes, and the disk holds up to 2T of WAL:
//
//	older snapshot          newest snapshot         next snapshot begins    ... and is durable
//	      ├──────── T ────────────┼────────── T ────────────┼──── up to half the quota ────┤
//
// The interval is at least intervalMin, unless the disk is too small (budget.go). A snapshot is deferred until T = S
// only while Config.DiskBudgetBytes and the disk itself have space for that much WAL (see walSpace). A load of bulk values can defer a snapshot
// for another minute (see awaitsBulkLoad).

// schedule is the state for deciding when a snapshot is due and how many spare segments the WAL keeps.
type schedule struct {
	// diskBytes is the last argument of DiskSpace, or 0 if there was none.
	diskBytes int64
	// noSpace is true if the last snapshot failed for lack of space. diskBytes is then not trusted, because a file
	// system doesn't report every limit, such as a user's quota.
	noSpace bool
	// retained describes the WAL before the newest snapshot.
	retained Retained
	// replicated is true if another member is a voter.
	replicated bool
	// bulkDeadline is the tick at which awaitsBulkLoad stops deferring the next snapshot, or 0 if there was no deferral.
	bulkDeadline uint64
	// calm is true under light load (see measureLoad).
	calm bool
	// window is the start of the period over which the load is being measured.
	window moment
	// calmSnapshot is the moment at which the last snapshot under light load began, or zero.
	calmSnapshot moment
	// spares is the limit on spare segments that was last sent to the log actor.
	spares int
}

// intervalReached reports whether the WAL or the changes since the last snapshot have reached both the shortest interval
// and the deferral for which the disk has space.
func (p *Policy) intervalReached(m *Member) bool {
	shortest := p.state.ManyChanges || m.SinceSnapshot >= p.intervalMin()
	return shortest && max(m.SinceSnapshot, p.state.Changes) >= p.deferral()
}

// retainsTooMuch reports whether the long WAL that a deferral has left behind no longer has space, for example because
// another program has taken the space. A snapshot releases that WAL, and must be taken while it still fits.
func (p *Policy) retainsTooMuch() bool {
	return p.diskBytes > 0 && p.retained.AfterOlder > max(p.walSpace(), p.intervalMin()*3/2)
}

// bulkDeferralSeconds limits how long bulk values defer a snapshot. Meanwhile the WAL is the member's only copy of those
// values, and a corrupt block among them makes all later writes unusable too.
const bulkDeferralSeconds = 60

// awaitsBulkLoad reports whether a snapshot that is due should wait for the end of a load of bulk values. The first true
// result starts the deferral.
func (p *Policy) awaitsBulkLoad(m *Member) bool {
	if p.calm || !p.onlyCopiesWAL(m) {
		return false
	}
	if p.bulkDeadline == 0 {
		p.bulkDeadline = m.Now + bulkDeferralSeconds*p.cfg.TicksPerSecond
	}
	return m.Now < p.bulkDeadline
}

// onlyCopiesWAL reports whether a snapshot would be due only because of bulk values that the store still has (see
// mvcc.Store.BulkWritten). That snapshot would write the values again without saving disk space, and a restart would
// still have to read them. The snapshot may wait, unless:
//   - no peer could repair a corrupt WAL, so that the member needs the second copy,
//   - the operator has set the interval,
//   - the other writes alone reach intervalMin,
//   - there is no space for a longer interval, or
//   - the whole WAL, which a restart checks, has outgrown the state.
func (p *Policy) onlyCopiesWAL(m *Member) bool {
	bytes := m.SinceSnapshot
	return p.state.Bulk > 0 && p.replicated && p.cfg.SnapshotLogBytes == 0 &&
		max(bytes, p.state.Changes)-p.state.Bulk < p.intervalMin() &&
		bytes < p.intervalMax() &&
		p.retained.Total+bytes < p.state.Bytes+p.intervalMin()
}

// BytesPerWork is the size of ordinary puts that take at least as long to replay as one unit of State.Work.
const BytesPerWork = 16

// workMax returns the work after which a snapshot is due although the log is short: that of a full interval of ordinary
// puts. A lack of disk space doesn't shorten this interval, so by default such snapshots write at most BytesPerWork
// bytes for each unit of work.
func (p *Policy) workMax() int64 {
	return max(cmp.Or(p.cfg.SnapshotLogBytes, max(p.cfg.SnapshotLogBytesMin, p.bytes))/BytesPerWork, 1)
}

// dueEarly reports whether to take a snapshot because the load is light, so that a restart in a quiet period has
// little to replay.
func (p *Policy) dueEarly(m *Member) bool {
	if !p.calm || m.SinceSnapshot < p.quietLog() {
		return false
	}
	if p.calmSnapshot.tick == 0 {
		return true
	}
	// A light but steady load would trigger one early snapshot after another. Require that, since the previous one:
	//   - enough time has passed to write the last snapshot's size at the Config.lightLoad rate, and
	//   - the WAL has grown by calmInterval bytes.
	bytes, ticks := p.cfg.lightLoad()
	return (m.Now-p.calmSnapshot.tick)/ticks*bytes >= uint64(p.bytes) &&
		int64(m.Written-p.calmSnapshot.bytes) >= p.calmInterval()
}

// intervalMin returns the bytes of WAL after which a snapshot is due, unless there is disk space to defer it.
func (p *Policy) intervalMin() int64 { return p.cfg.IntervalMin(p.bytes) }

// deferral returns how many bytes of WAL, or of changes to the state, must accumulate before a deferred snapshot is
// due. A result below intervalMin doesn't make the snapshot due earlier.
func (p *Policy) deferral() int64 {
	// If the state has shrunk, the next snapshot is smaller than the last.
	return min(cmp.Or(p.cfg.SnapshotLogBytes, min(p.bytes, p.state.Bytes)), p.intervalMax())
}

// intervalMax returns the most bytes of WAL between two snapshots for which there is space. One such interval must fit
// in walSpace alongside the entries retained now, and two must fit after the next snapshot.
func (p *Policy) intervalMax() int64 {
	room := p.walSpace()
	return min(room/2, room-p.retained.Total)
}

// segmentsOverhead is the number of segment files that the WAL may need beyond those that its entries fill: partly used
// segments, the preallocated segment, and the spares that are always kept.
const segmentsOverhead = 4 + wal.SparesDefault

// walSpace returns the disk space available for WAL entries, which must suffice for two snapshot intervals. It returns 0
// if the disk's size is unknown, or if the last snapshot failed for lack of space.
func (p *Policy) walSpace() int64 {
	if p.noSpace {
		return 0
	}
	// Set aside space for:
	//   - The two retained snapshots. The state's size, as the quota counts it, is an upper estimate of the next
	//     snapshot's size.
	//   - A third snapshot in progress. It may come from a leader whose state has grown as far as the quota and a
	//     disk of this size allow.
	//   - The WAL that is written during the third snapshot (see replica.Apply.signalLate).
	size := max(p.bytes, p.state.Bytes)
	largest := max(size, min(p.cfg.QuotaBytes, p.diskBytes/3))
	reserved := 2*size + largest + largest/2 + segmentsOverhead*p.cfg.SegmentBytes

	room := (p.diskBytes - reserved) / 2 // leave the other half to other programs and members on the disk
	if p.cfg.DiskBudgetBytes > 0 {
		room = min(room, p.cfg.DiskBudgetBytes-reserved)
	}
	if p.cfg.SegmentFilesMax > 0 {
		room = min(room, int64(p.cfg.SegmentFilesMax)*p.cfg.SegmentBytes)
	}
	return max(room-room/8, 0) // a batch never spans segments, so the end of each segment is unused
}

// quietLog returns the number of bytes of log that trigger a snapshot under light load. WAL compaction keeps eight
// times as many bytes for lagging followers.
func (p *Policy) quietLog() int64 { return max(p.cfg.quietLogBytes(), p.bytes/32) }

// calmInterval returns the minimum bytes of WAL between two snapshots under light load. Disk space permitting, it is at
// least twice the last snapshot's size, so that these snapshots write at most half as much as the WAL does.
func (p *Policy) calmInterval() int64 {
	return min(max(2*p.bytes, p.cfg.SnapshotLogBytes), p.intervalMax())
}

// measureLoad sets p.calm after a full period of light load (Config.lightLoad), and clears it as soon as the WAL's
// growth exceeds the limit for the current period.
func (p *Policy) measureLoad(m *Member) {
	bytes, ticks := p.cfg.lightLoad()
	if busy := m.Written-p.window.bytes > bytes; busy || m.Now-p.window.tick >= ticks {
		p.calm = !busy
		p.window = m.moment()
	}
}

// adjustSpares returns how many unused segment files (spares) the WAL is to keep for reuse, or 0 if that number hasn't
// changed. A WAL compaction frees a whole snapshot interval's segments at once, and the next interval needs as many.
// Reusing them halves the bytes written, because a new segment must first be filled with zeros. A deferral for
// bulk values gets no extra spares.
func (p *Policy) adjustSpares() int {
	interval := max(p.intervalMin(), p.deferral())
	if p.calm {
		interval = min(interval, p.calmInterval())
	}
	interval = min(interval, p.intervalMax())
	spares := max(int((interval+interval/8)/p.cfg.SegmentBytes)+2, wal.SparesDefault)
	spares = min(spares, p.sparesSpace())
	if spares == cmp.Or(p.spares, wal.SparesDefault) {
		return 0
	}
	p.spares = spares
	return spares
}
