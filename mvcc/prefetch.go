package mvcc

import "slices"

const (
	prefetchKeys = 32 // keys whose cache misses overlap
	// prefetchBytes is how much of a record is loaded. The CPU's own prefetcher follows a longer value.
	prefetchBytes = 6 * cacheLine
	cacheLine     = 64
)

// Prefetch loads the memory that writes to the given keys will read into the CPU cache. It affects only speed.
//
// A write follows a chain of pointers from the leaf to the key's record and older versions, and waits for a cache miss
// at each pointer. Prefetch takes each step for many keys in one short loop, so that the CPU overlaps the misses.
func (s *Store) Prefetch(keys [][]byte) {
	for group := range slices.Chunk(keys, prefetchKeys) {
		var leaves [prefetchKeys]*node
		for i, key := range group {
			leaves[i] = s.tree.leafOf(key)
		}
		s.fetched += touchLeaves(leaves[:len(group)])
		items := make([]*item, 0, prefetchKeys)
		for i, key := range group {
			if n := leaves[i]; n.heads.known {
				if lo, hi := n.heads.narrow(key, len(n.items)); lo < hi {
					items = append(items, &n.items[(lo+hi)/2]) // the first item that node.slot compares
				}
			}
		}
		s.fetched += touchItems(items)
	}
}

// touchLeaves reads each cache line of the leaves' heads, and returns a meaningless sum.
func touchLeaves(leaves []*node) (sum int) {
	for _, n := range leaves {
		of := &n.heads.of
		sum += int(of[0] + of[nodeMax/4] + of[nodeMax/2] + of[nodeMax*3/4] + of[nodeMax])
	}
	return sum
}

// touchItems reads each item's newest record and the version before that record, and returns a meaningless sum.
func touchItems(items []*item) (sum int) {
	for _, it := range items {
		sum += int(it.keyAt)
	}
	for _, it := range items {
		sum += len(it.at.data) + it.count()
	}
	for _, it := range items {
		sum += int(it.at.data[it.keyAt])
		if count := it.count(); count > 2 {
			sum += int((*it.older.list)[count-2].meta)
		} else if count == 2 {
			sum += int(it.older.at.data[it.older.keyAt])
		}
	}
	for _, it := range items {
		record := it.at.data[it.keyAt:]
		for at := cacheLine; at < min(len(record), prefetchBytes); at += cacheLine {
			sum += int(record[at])
		}
	}
	return sum
}

// prefetchRecords prefetches the keys of the next indexed records of c, from the offset off. It returns the offset
// after the last record that it has read.
func (s *Store) prefetchRecords(c *chunk, off int) int {
	keys := make([][]byte, 0, prefetchKeys)
	for read := 0; read < prefetchKeys && off < c.used; read++ {
		r, v, next := c.read(off)
		off = next
		if v.indexed() {
			keys = append(keys, r.key)
		}
	}
	s.Prefetch(keys)
	return off
}

// touchKeys reads the first byte of each item's key, and returns a meaningless sum. Records are stored in the order in
// which they were written, so adjacent keys are scattered in memory.
func touchKeys(items []item) (sum int) {
	for i := range items {
		sum += int(items[i].at.data[items[i].keyAt])
	}
	return sum
}

// touchNewest reads the key and the header of each item's newest record, and returns a meaningless sum.
func touchNewest(items []item) (sum int) {
	for i := range items {
		sum += items[i].touch()
	}
	return sum + touchKeys(items)
}

// touchPasts reads the fields that locate each item's older versions, and returns a meaningless sum.
func touchPasts(items []item) (sum int) {
	for i := range items {
		if older := items[i].older; older != nil {
			sum += int(older.meta)
		}
	}
	return sum
}

// touchTrimmed reads the header of the oldest record of the items at the given positions, and returns a meaningless sum.
func touchTrimmed(items []item, positions []int) (sum int) {
	for _, i := range positions {
		switch older := items[i].older; {
		case older == nil:
			sum += items[i].touch()
		case older.list == nil:
			only := version{at: older.at, keyAt: older.keyAt, meta: older.meta}
			sum += only.touch()
		default:
			sum += (*older.list)[0].touch()
		}
	}
	return sum
}

// touchVersions reads the header of each version's record, and returns a meaningless sum. It isn't inlined, so that the
// compiler keeps the reads even if the caller ignores the sum.
//
//go:noinline
func touchVersions(versions []version) (sum int) {
	for i := range versions {
		sum += versions[i].touch()
	}
	return sum
}

// touch reads the first byte of the record's header, which follows the key, and returns that byte.
func (v *version) touch() int { return int(v.at.data[int(v.keyAt)+v.keyBytes()]) }
