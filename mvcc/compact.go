package mvcc

import (
	"hash/crc32"
)

// Compact discards the versions that are visible only at revisions below rev. Those revisions become
// unreadable immediately, while rev itself stays readable. [Store.CompactStep] frees the memory later.
//
// Compact returns [ErrFutureRevision] if rev is above the current revision, and [ErrCompacted] if rev
// is not above the last compacted revision. As in etcd, a store that has never been compacted accepts
// 0, which discards nothing.
func (s *Store) Compact(rev int64) error {
	if rev <= s.compacted {
		return ErrCompacted
	}
	if rev > s.rev {
		return ErrFutureRevision
	}
	reclaimed := s.log.deadAt(rev, s.dead)
	s.compactor.queue = append(s.compactor.queue, compaction{prev: s.compacted, at: rev, bytes: reclaimed - s.reclaimed})
	s.compacted, s.reclaimed = rev, reclaimed
	s.state.compact(rev)
	s.view = nil
	return nil
}

// Compacting reports whether [Store.CompactStep] has a compaction to finish.
func (s *Store) Compacting() bool { return len(s.compactor.queue) > 0 }

// Unfreed returns the size of the versions that unfinished compactions have subtracted from
// [Store.Bytes], and that may still be in memory. Unlike Bytes, it can differ between replicas.
func (s *Store) Unfreed() (bytes int64) {
	for _, c := range s.compactor.queue {
		bytes += c.bytes
	}
	return bytes
}

// compaction records one call of Compact: at is its revision, and prev the previous compacted revision.
type compaction struct {
	prev, at int64
	bytes    int64 // the amount by which it reduced Store.Bytes
}

// compactor holds the progress of physical compaction. Compactions run oldest first, incrementally, in
// these phases:
//
//	hash     compute HashKV at the compaction's revision, before any record is dropped
//	sweep    walk the records in [prev, at], and drop the versions that they supersede
//	         from the index
//	inspect  check whether the compacted revision consists only of tombstones
//	unindex  if so, drop those tombstones from the index (unindex.go)
//	rewrite  merge chunks that are less than three quarters live (merge.go)
//
// The sweep walks changes rather than keys, so its cost is proportional to the writes since the last
// compaction. It doesn't visit live versions older than prev.
type compactor struct {
	queue  []compaction
	phase  phase
	tidy   bool   // the last phases are running without a compaction: after a load, or see tidyChunks
	cursor cursor // position in the history, in all phases but rewrite
	hash   kvHash
	merge  merge // state of the rewrite phase

	inspected int64  // the revision that inspect and unindex work on
	lastKey   []byte // the last key that inspect has seen
}

type phase uint8

const (
	phaseBegin phase = iota
	phaseHash
	phaseSweep
	phaseInspect
	phaseUnindex
	phaseRewrite
)

// CompactStep performs part of the pending physical compaction, visiting about budget keys or records.
// It reports whether no more work is possible for now; a compaction waits until the [Hub] has published
// the events up to its revision. Call it between transactions. It has no effect that clients can
// observe.
func (s *Store) CompactStep(budget int) (done bool) {
	if s.log.opened >= tidyChunks && s.compactor.phase == phaseBegin && !s.Compacting() {
		s.compactor.tidy = true
		s.beginRewrite()
	}
	for left := max(budget, 1); left > 0 && s.compactionReady(); {
		switch s.compactor.phase {
		case phaseBegin:
			s.compactor.hash = newKVHash(s.raised)
			s.enterPhase(phaseHash, 0)
		case phaseHash:
			left = s.hashStep(s.compactor.queue[0], left)
		case phaseSweep:
			left = s.sweepStep(s.compactor.queue[0], left)
		case phaseInspect:
			left = s.inspectStep(left)
		case phaseUnindex:
			left = s.unindexStep(left)
		case phaseRewrite:
			left = s.rewriteStep(left)
		}
	}
	return !s.compactionReady()
}

// compactionReady reports whether CompactStep has work that it may do now.
func (s *Store) compactionReady() bool {
	return s.compactor.tidy || s.Compacting() && (s.published == nil || s.compactor.queue[0].at <= s.published())
}

// enterPhase starts a phase that reads the history starting at revision from.
func (s *Store) enterPhase(p phase, from int64) {
	s.compactor.phase, s.compactor.cursor = p, s.log.extent().seek(from)
}

// hashStep continues to compute the HashKV result that is cached for compaction c. Like the other step
// functions, it takes the remaining budget and returns the part that it hasn't used.
func (s *Store) hashStep(c compaction, left int) int {
	k := &s.compactor
	for ; left > 0; left-- {
		r, _, ok := k.cursor.next()
		if !ok || r.rev.Main > c.at {
			s.addHash(CompactionHash{Revision: c.at, CompactRevision: c.prev, Hash: k.hash.finish()})
			s.enterPhase(phaseSweep, c.prev)
			return left
		}
		if r.rev.Main > c.prev || s.hashedOld(&r, c) {
			k.hash.add(&r)
		}
	}
	return 0
}

// hashedOld reports whether a record at or below the previous compacted revision belongs in c's hash.
// It does if it is still in the index, is not a tombstone, and survives c.
//
// etcd hashes all such records if a compaction keeps nothing at all. That can't happen here, because a
// compaction always keeps the put or tombstone at its own revision. View.hashedOld, which excludes that
// tombstone, does need the rule.
func (s *Store) hashedOld(r *record, c compaction) bool {
	it := s.tree.get(r.key)
	if it == nil || r.tombstone() {
		return false
	}
	i := it.find(r.rev)
	return i >= 0 && (i+1 == it.count() || it.nth(i+1).main > c.at)
}

// hashesMax is the number of recent compactions whose HashKV result is cached.
const hashesMax = 10

// CompactionHash is the result of [View.HashKV] for the exact revision of a compaction.
type CompactionHash struct {
	Revision        int64
	CompactRevision int64 // revision of the previous compaction, or -1
	Hash            uint32
}

// addHash caches h. It copies the list, because views share it.
func (s *Store) addHash(h CompactionHash) {
	old := s.hashes
	if len(old) == hashesMax {
		old = old[1:]
	}
	s.hashes = append(append(make([]CompactionHash, 0, len(old)+1), old...), h)
	s.view = nil
}

// sweepStep drops from the index the versions that the records in [prev, at] supersede. The range
// includes prev because the previous compaction had to keep the tombstones at that revision.
func (s *Store) sweepStep(c compaction, left int) int {
	k := &s.compactor
	for left > 0 {
		r, _, ok := k.cursor.next()
		if !ok || r.rev.Main > c.at {
			s.beginInspect(c.at)
			return left
		}
		left -= 1 + s.trim(r.key, c.at)
	}
	return max(left, 0)
}

// trim drops the versions of key that a compaction at rev doesn't keep. It returns the budget that it
// used in addition to the lookup.
func (s *Store) trim(key []byte, rev int64) int {
	it := s.tree.get(key)
	if it == nil {
		return 0
	}
	n := it.kept(rev)
	if n == 0 {
		return 0
	}
	return s.dropOldest(it, n)
}

// dropOldest removes the n oldest versions of an item from the index, and returns the budget that it used.
func (s *Store) dropOldest(it *item, n int) int {
	for i := range n {
		v := it.nth(i)
		v.at.live -= v.encodedBytes()
	}
	count := it.count()
	if n == count {
		s.tree.delete(it.key())
	} else {
		rest := it.from(n)
		s.tree.set(&rest)
	}
	s.view = nil
	return keysPerChange + count/versionsPerKey
}

const (
	// versionsPerKey is the number of versions that can be copied for one unit of budget. One unit is the
	// cost of looking up a key.
	versionsPerKey = 64
	// keysPerChange is the budget that changing a key costs. A change copies the tree nodes that are shared
	// with views. That is slower than a lookup, especially during garbage collection, which allocating
	// goroutines must assist.
	keysPerChange = 4
)

// finishCompaction ends the rewrite phase, and removes the completed compaction from the queue.
func (s *Store) finishCompaction() {
	k := &s.compactor
	if !k.tidy {
		k.queue = k.queue[1:]
	}
	*k = compactor{queue: k.queue}
	if len(k.queue) == 0 {
		k.queue = nil
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
