package snapshotpolicy

import (
	"math"
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// Compaction asks to compact the WAL, now that the snapshot Meta is durable. Oldest is the oldest snapshot to keep.
// Entries before the index First are discarded, except that the following are kept for lagging followers:
//   - entries in the last Keep bytes of the log, and
//   - entries from the index CatchUp on that are in the last CatchUpBytes bytes of the log.
//
// space limits all entries before Oldest. [Compaction.FirstKept] combines these rules.
type Compaction struct {
	Meta, Oldest       raft.SnapshotMeta
	First, CatchUp     raft.Index
	Keep, CatchUpBytes int64
	space              retention
}

// Log measures the WAL that is to be compacted. [wal.Log] implements it.
type Log interface {
	NewestFrom(bytes int64) raft.Index
	SegmentsFrom(index raft.Index) int
	Stats() wal.Stats
}

// FirstKept returns the index at which the log must start after the compaction.
func (c Compaction) FirstKept(log Log) raft.Index {
	// Keep at least the last c.Keep bytes of the log, so that frequent snapshots under light load don't discard
	// entries that a briefly absent follower needs.
	first := min(c.First, log.NewestFrom(c.Keep), max(c.CatchUp, log.NewestFrom(c.CatchUpBytes)))
	return c.space.apply(log, first, c.Oldest.Last.Index+1)
}

// CompactionDue reports whether a new snapshot is ready, and the WAL durably reaches that snapshot's last entry.
func (p *Policy) CompactionDue(m *Member) bool {
	return p.ready != nil && !p.compacting && m.Persisted >= p.ready.meta.Last.Index
}

// Compact orders the compaction that is due. A leader passes the progress of its followers.
func (p *Policy) Compact(m *Member, followers []raft.Progress) Orders {
	p.compacting = true
	spares := p.adjustSpares()
	c := &Compaction{Meta: p.ready.meta, Oldest: p.newest, First: p.keepFrom(m), Keep: 8 * p.quietLog()}
	c.space = p.retention(c.First, followers)
	c.CatchUp, c.CatchUpBytes = p.catchUp(m)
	if p.newest.Last.Index < p.recoveredFrom || p.needsRepair() {
		c.Oldest = p.ready.meta // the previous snapshot is unusable, so keep only the new one
	}
	if p.damage.found() {
		c.Keep = 0 // the compaction must discard the corrupt entries
	}
	return Orders{Spares: spares, Compact: c}
}

// Compacted reports that the WAL has been compacted for the snapshot Meta, and now starts at the index First.
type Compacted struct {
	Meta     raft.SnapshotMeta
	First    raft.Index
	Retained Retained
	Use      WALUse
	Single   bool // Meta is the only snapshot that was kept
}

// Compacted records the outcome of a [Compaction].
func (p *Policy) Compacted(done Compacted) Orders {
	p.compacting = false
	p.use = done.Use
	p.full = false
	if p.ready != nil && p.ready.meta.Last == done.Meta.Last {
		// A file that has replaced the newest snapshot under the same name may have been found unreadable since.
		p.damage.unreadable = p.damage.unreadable && done.Meta.Last == p.newest.Last
		p.replaceOlder(done.Single)
		p.adopt(done.Meta, p.ready.bytes, done.Retained)
		p.newestStateBytes = p.pendingStateBytes
	}
	return Orders{Healed: p.heal(done.First)}
}

// keepFrom returns the index of the first entry that WAL compaction must keep. The log keeps all entries after the
// older of the two retained snapshots, so that recovery can fall back to that snapshot. It also keeps the entries after
// a snapshot that is being sent to a follower, but only for a limited number of compactions, so that a hung follower
// can't fill the disk. Corruption overrides both rules: if the new snapshot covers all corrupt entries, the log starts
// after the last corrupt entry.
func (p *Policy) keepFrom(m *Member) raft.Index {
	first := p.newest.Last.Index + 1 // p.newest is about to become the older snapshot
	last := p.ready.meta.Last.Index
	p.outgoing = slices.DeleteFunc(p.outgoing, func(h outgoingSnapshot) bool { return h.until != 0 && h.until <= m.Now })
	outgrown := p.retained.Total+m.SinceSnapshot > max(p.walSpace(), outgoingCompactionsMax*p.intervalMin())
	for i := range p.outgoing {
		h := &p.outgoing[i]
		h.deferred = h.deferred || p.bulkDeadline != 0 || p.deferral() > p.intervalMin()
		h.compactions++
		if h.compactions <= outgoingCompactionsMax && !(h.deferred && outgrown) {
			first = min(first, h.last.Index+1)
		}
	}
	if p.damage.to <= last {
		first = max(first, p.damage.to+1)
	}
	return max(first, m.First)
}

// catchUp returns the index of the first entry that WAL compaction should keep for slightly lagging followers, and a
// limit on the total size of those entries. An entry can exceed a megabyte, so a count alone wouldn't bound the disk
// space.
func (p *Policy) catchUp(m *Member) (first raft.Index, bytes int64) {
	last := p.ready.meta.Last.Index
	first = last - min(last, raft.Index(p.cfg.CatchUpEntries)) + 1
	if p.damage.to <= last {
		first = max(p.damage.to+1, first)
	}
	bytes = math.MaxInt64
	if p.cfg.QuotaBytes > 0 {
		bytes = max(p.cfg.QuotaBytes/2, p.cfg.SnapshotLogBytesMin)
	}
	return max(first, m.First), bytes
}

// retention limits the entries that a compaction keeps although the member itself no longer needs them.
type retention struct {
	// segments bounds the log, with space for another interval.
	segments int
	// followers lists the next entries of particular followers. For one of those the log may keep followerSegments, which
	// makes the next snapshot due sooner.
	followers        []raft.Index
	followerSegments int
}

// retention returns the limits for a compaction that would keep the entries from the index first on (see keepFrom).
func (p *Policy) retention(first raft.Index, followers []raft.Progress) retention {
	if p.full {
		return retention{}
	}
	b := p.budget()
	r := retention{segments: b.segments - b.interval, followers: []raft.Index{first}, followerSegments: b.segments - 1}
	if !p.cramped() || p.damage.found() {
		return r
	}
	// Short intervals pass too quickly for a follower to catch up, so only the space limits the wait for a follower.
	for _, h := range p.outgoing {
		r.followers = append(r.followers, h.last.Index+1)
	}
	for _, f := range followers {
		r.followers = append(r.followers, f.Match+1)
	}
	return r
}

// apply returns the first entry to keep, given the first that is wanted, and the first that the member itself needs.
func (r retention) apply(log Log, wanted, needed raft.Index) raft.Index {
	tooLong := func(i int) bool { return log.SegmentsFrom(needed-raft.Index(i)) > r.segments }
	extra := sort.Search(int(min(needed-wanted, math.MaxInt32)), func(i int) bool { return tooLong(i + 1) })
	first := needed - raft.Index(extra)
	for _, next := range r.followers {
		if next >= log.Stats().First && log.SegmentsFrom(next) <= r.followerSegments {
			first = min(first, next)
		}
	}
	return first
}
