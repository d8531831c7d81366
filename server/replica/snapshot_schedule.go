package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// This file decides when a snapshot is due, and how many spare segments the WAL keeps.
//
// A member that writes a snapshot of S bytes after every T bytes of WAL writes 1 + S/T bytes for each byte of WAL. A
// longer interval T therefore saves writes, but a restart replays up to T bytes, and the disk holds up to 2T of WAL:
//
//	older snapshot          newest snapshot         next snapshot begins    ... and is durable
//	      ├──────── T ────────────┼────────── T ────────────┼──── up to half the quota ────┤
//
// The interval is at least intervalMin, unless the disk is too small (disk_budget.go). A snapshot is deferred until T = S
// only while Config.DiskBudgetBytes and the disk itself have room for that much WAL (see walRoom). A load of bulk values can defer a snapshot
// for another minute (see awaitsBulkLoad).

// schedule is the core's state for deciding when a snapshot is due and how many spare segments the WAL keeps.
type schedule struct {
	// diskBytes is the value of the last DiskSpaceEvent, or 0 if there was none.
	diskBytes int64
	// noSpace is true if the last snapshot failed for lack of space. diskBytes is then not trusted, because a file
	// system doesn't report every limit, such as a user's quota.
	noSpace bool
	// retained describes the WAL before the newest snapshot.
	retained retainedLog
	// These five fields are copied from the last AppliedEvent.
	changes, work, bulk, stateBytes int64
	manyChanges                     bool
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

// moment is a tick, with the number of bytes that the WAL had written by then.
type moment struct{ tick, bytes uint64 }

func (c *Core) moment() moment { return moment{c.now, c.log.stats.Bytes} }

// retainedLog is the size of the WAL's entries that the newest snapshot covers.
type retainedLog struct {
	// total includes the entries that are kept only for followers.
	total int64
	// afterOlder counts only the entries after the older snapshot. The next snapshot makes them obsolete.
	afterOlder int64
}

// measureRetained returns the retainedLog of a WAL, given the last indexes of the older and the newest snapshot.
func measureRetained(log *wal.Log, older, newest raft.Index) retainedLog {
	uncovered := log.BytesAfter(newest)
	return retainedLog{total: log.BytesAfter(0) - uncovered, afterOlder: log.BytesAfter(older) - uncovered}
}

// due reports whether a snapshot should begin now, and records a deferral for bulk values.
func (s *snapshots) due(c *Core) bool {
	bytes := int64(c.log.stats.BytesSinceSnapshot)
	if (s.manyChanges || bytes >= s.intervalMin(c)) && max(bytes, s.changes) >= s.deferral(c) && !s.awaitsBulkLoad(c) {
		return true
	}
	if s.work >= s.workMax(c) {
		return true
	}
	// Deferring the last snapshot left a long WAL behind. If there is no longer room for that WAL, for example
	// because another program has taken the space, release it by taking a snapshot while one still fits.
	if s.diskBytes > 0 && s.retained.afterOlder > max(s.walRoom(c), s.intervalMin(c)*3/2) {
		return true
	}
	return s.dueEarly(c)
}

// bulkDeferralSeconds limits how long bulk values defer a snapshot. Meanwhile the WAL is the member's only copy of those
// values, and a corrupt block among them makes all later writes unusable too.
const bulkDeferralSeconds = 60

// awaitsBulkLoad reports whether a snapshot that is due should wait for the end of a load of bulk values. The first true
// result starts the deferral.
func (s *snapshots) awaitsBulkLoad(c *Core) bool {
	if s.calm || !s.onlyCopiesWAL(c) {
		return false
	}
	if s.bulkDeadline == 0 {
		s.bulkDeadline = c.now + bulkDeferralSeconds*c.cfg.ticksPerSecond()
	}
	return c.now < s.bulkDeadline
}

// onlyCopiesWAL reports whether a snapshot would be due only because of bulk values that the store still has (see
// mvcc.Store.BulkWritten). That snapshot would write the values again without saving disk space, and a restart would
// still have to read them. The snapshot may wait, unless:
//   - no peer could repair a corrupt WAL, so that the member needs the second copy,
//   - the operator has set the interval,
//   - the other writes alone reach intervalMin,
//   - there is no room for a longer interval, or
//   - the whole WAL, which a restart checks, has outgrown the state.
func (s *snapshots) onlyCopiesWAL(c *Core) bool {
	bytes := int64(c.log.stats.BytesSinceSnapshot)
	return s.bulk > 0 && s.replicated && c.cfg.SnapshotLogBytes == 0 &&
		max(bytes, s.changes)-s.bulk < s.intervalMin(c) &&
		bytes < s.intervalMax(c) &&
		s.retained.total+bytes < s.stateBytes+s.intervalMin(c)
}

// bytesPerWork is the size of ordinary puts that take at least as long to replay as one unit of [state.State.Work].
const bytesPerWork = 16

// workMax returns the work after which a snapshot is due although the log is short: that of a full interval of ordinary
// puts. A lack of disk space doesn't shorten this interval, so by default such snapshots write at most bytesPerWork
// bytes for each unit of work.
func (s *snapshots) workMax(c *Core) int64 {
	return max(cmp.Or(c.cfg.SnapshotLogBytes, max(c.cfg.SnapshotLogBytesMin, s.bytes))/bytesPerWork, 1)
}

// dueEarly reports whether to take a snapshot because the load is light, so that a restart in a quiet period has
// little to replay.
func (s *snapshots) dueEarly(c *Core) bool {
	if !s.calm || int64(c.log.stats.BytesSinceSnapshot) < s.quietLog(c) {
		return false
	}
	if s.calmSnapshot.tick == 0 {
		return true
	}
	// A light but steady load would trigger one early snapshot after another. Require that, since the previous one:
	//   - enough time has passed to write the last snapshot's size at the Config.lightLoad rate, and
	//   - the WAL has grown by calmInterval bytes.
	bytes, ticks := c.cfg.lightLoad()
	return (c.now-s.calmSnapshot.tick)/ticks*bytes >= uint64(s.bytes) &&
		int64(c.log.stats.Bytes-s.calmSnapshot.bytes) >= s.calmInterval(c)
}

// intervalMin returns the bytes of WAL after which a snapshot is due, unless there is disk space to defer it.
func (s *snapshots) intervalMin(c *Core) int64 { return c.cfg.snapshotIntervalMin(s.bytes) }

// deferral returns how many bytes of WAL, or of changes to the state, must accumulate before a deferred snapshot is
// due. A result below intervalMin doesn't make the snapshot due earlier.
func (s *snapshots) deferral(c *Core) int64 {
	// If the state has shrunk, the next snapshot is smaller than the last.
	return min(cmp.Or(c.cfg.SnapshotLogBytes, min(s.bytes, s.stateBytes)), s.intervalMax(c))
}

// intervalMax returns the most bytes of WAL between two snapshots for which there is room. One such interval must fit
// in walRoom alongside the entries retained now, and two must fit after the next snapshot.
func (s *snapshots) intervalMax(c *Core) int64 {
	room := s.walRoom(c)
	return min(room/2, room-s.retained.total)
}

// segmentsOverhead is the number of segment files that the WAL may need beyond those that its entries fill: partly used
// segments, the preallocated segment, and the spares that are always kept.
const segmentsOverhead = 4 + wal.SparesDefault

// walRoom returns the disk space available for WAL entries, which must suffice for two snapshot intervals. It returns 0
// if the disk's size is unknown, or if the last snapshot failed for lack of space.
func (s *snapshots) walRoom(c *Core) int64 {
	if s.noSpace {
		return 0
	}
	// Set aside space for:
	//   - The two retained snapshots. The state's size, as the quota counts it, is an upper estimate of the next
	//     snapshot's size.
	//   - A third snapshot in progress. It may come from a leader whose state has grown as far as the quota and a
	//     disk of this size allow.
	//   - The WAL that is written during the third snapshot (see signalLate).
	size := max(s.bytes, s.stateBytes)
	largest := max(size, min(c.cfg.QuotaBytes, s.diskBytes/3))
	reserved := 2*size + largest + largest/2 + segmentsOverhead*c.cfg.SegmentBytes

	room := (s.diskBytes - reserved) / 2 // leave the other half to other programs and members on the disk
	if c.cfg.DiskBudgetBytes > 0 {
		room = min(room, c.cfg.DiskBudgetBytes-reserved)
	}
	if c.cfg.SegmentFilesMax > 0 {
		room = min(room, int64(c.cfg.SegmentFilesMax)*c.cfg.SegmentBytes)
	}
	return max(room-room/8, 0) // a batch never spans segments, so the end of each segment is unused
}

// quietLog returns the number of bytes of log that trigger a snapshot under light load. WAL compaction keeps eight
// times as many bytes for lagging followers.
func (s *snapshots) quietLog(c *Core) int64 { return max(c.cfg.quietLogBytes(), s.bytes/32) }

// calmInterval returns the minimum bytes of WAL between two snapshots under light load. Disk space permitting, it is at
// least twice the last snapshot's size, so that these snapshots write at most half as much as the WAL does.
func (s *snapshots) calmInterval(c *Core) int64 {
	return min(max(2*s.bytes, c.cfg.SnapshotLogBytes), s.intervalMax(c))
}

// measureLoad sets s.calm after a full period of light load (Config.lightLoad), and clears it as soon as the WAL's
// growth exceeds the limit for the current period.
func (s *snapshots) measureLoad(c *Core) {
	bytes, ticks := c.cfg.lightLoad()
	if busy := c.log.stats.Bytes-s.window.bytes > bytes; busy || c.now-s.window.tick >= ticks {
		s.calm, s.window = !busy, c.moment()
	}
}

// adjustSpares tells the log actor how many unused segment files (spares) to keep for reuse, if that number has
// changed. A WAL compaction frees a whole snapshot interval's segments at once, and the next interval needs as many.
// Reusing them halves the bytes written, because a new segment must first be filled with zeros. A deferral for
// bulk values gets no extra spares.
func (s *snapshots) adjustSpares(c *Core, out *Output) {
	interval := max(s.intervalMin(c), s.deferral(c))
	if s.calm {
		interval = min(interval, s.calmInterval(c))
	}
	interval = min(interval, s.intervalMax(c))
	spares := max(int((interval+interval/8)/c.cfg.SegmentBytes)+2, wal.SparesDefault)
	spares = min(spares, s.sparesRoom(c))
	if spares != cmp.Or(s.spares, wal.SparesDefault) {
		s.spares = spares
		out.Events = append(out.Events, sparesEvent{Max: spares})
	}
}
