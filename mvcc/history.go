package mvcc

import "sort"

// extent is an immutable snapshot of the history: the list of chunks in revision order, and the end of
// the last chunk. The writer appends only beyond that end, and compaction replaces the list instead of
// modifying it, so any goroutine may read an extent at any time.
type extent struct {
	chunks []*chunk
	tail   int // bytes of the last chunk that belong to the extent
}

// end returns the number of bytes of chunk i that belong to the extent.
func (e extent) end(i int) int {
	if i == len(e.chunks)-1 {
		return e.tail
	}
	return e.chunks[i].used
}

// seek returns a cursor before the first record whose main revision is at
// least rev.
func (e extent) seek(rev int64) cursor {
	i := sort.Search(len(e.chunks), func(i int) bool { return e.chunks[i].first.Main >= rev })
	if i > 0 {
		i-- // records of rev may begin in the chunk before
	}
	c := cursor{ext: e, chunk: i}
	for {
		before := c
		r, _, ok := c.next()
		if !ok || r.rev.Main >= rev {
			return before // also at the end, since the last chunk may still grow
		}
	}
}

// cursor walks an extent in revision order.
type cursor struct {
	ext        extent
	chunk, off int
}

// next returns the next record and its location, or false at the end.
func (c *cursor) next() (record, version, bool) {
	for c.chunk < len(c.ext.chunks) && c.off >= c.ext.end(c.chunk) {
		c.chunk, c.off = c.chunk+1, 0
	}
	if c.chunk >= len(c.ext.chunks) {
		return record{}, version{}, false
	}
	r, v, next := c.ext.chunks[c.chunk].read(c.off)
	c.off = next
	return r, v, true
}

// history is the writer's list of chunks. Writes only append to it. Compaction replaces it with a new list.
type history struct {
	chunks     []*chunk
	chunkBytes int // maximum size of a normal chunk
	generation int // incremented whenever compaction replaces the list
	opened     int // chunks created since the last rewrite phase began
}

// extent returns a snapshot of the current history.
func (h *history) extent() extent {
	n := len(h.chunks)
	if n == 0 {
		return extent{}
	}
	return extent{chunks: h.chunks[:n:n], tail: h.chunks[n-1].used}
}

// append adds a record at the end. deadBefore is the value of Store.dead before r. If r starts a new
// chunk, that value becomes the previous chunk's deadAfter.
func (h *history) append(r *record, deadBefore int64) version {
	if n := len(h.chunks); n > 0 {
		if v, ok := h.chunks[n-1].add(r); ok {
			return v
		}
		h.chunks[n-1].deadAfter = deadBefore
	}
	c := newChunk(h.nextSize(r), r.rev)
	h.opened++
	// An extent's slice is limited to its length, so this append never writes to an element that a view can see.
	h.chunks = append(h.chunks, c)
	v, ok := c.add(r)
	if !ok {
		panic("mvcc: record does not fit in the chunk allocated for it")
	}
	return v
}

// join appends complete chunks while a store is being loaded and has no readers. The chunks' deadAfter
// values are relative, and are increased by deadBefore.
func (h *history) join(chunks []*chunk, deadBefore int64) {
	if n := len(h.chunks); n > 0 {
		h.chunks[n-1].deadAfter = deadBefore
		h.chunks[n-1].trim()
	}
	for _, c := range chunks {
		c.deadAfter += deadBefore
	}
	h.chunks = append(h.chunks, chunks...)
}

// nextSize returns the size of a new chunk for r. Sizes double up to the maximum, so that a small store
// uses little memory.
func (h *history) nextSize(r *record) int {
	size := min(chunkBytesMin, h.chunkBytes)
	if n := len(h.chunks); n > 0 {
		size = min(max(size, 2*len(h.chunks[n-1].data)), h.chunkBytes)
	}
	need := headMax + len(r.key) + len(r.value)
	if need > size/16 {
		size -= size % need // large records often have equal sizes, so allocate a whole multiple
	}
	return max(size, need)
}

// deadAt returns the sum of record.dead over all records whose main revision is at most rev, including
// records that compaction has removed. total is the sum over all records. deadAt reads at most one
// chunk, and subtracts the records after rev. Those still exist, because rev is never below the
// compacted revision.
func (h *history) deadAt(rev, total int64) int64 {
	i := sort.Search(len(h.chunks), func(i int) bool { return h.chunks[i].last.Main > rev })
	if i == len(h.chunks) {
		return total
	}
	dead := total
	if i < len(h.chunks)-1 {
		dead = h.chunks[i].deadAfter
	}
	for off := 0; off < h.chunks[i].used; {
		r, _, next := h.chunks[i].read(off)
		if r.rev.Main > rev {
			dead -= r.dead
		}
		off = next
	}
	return dead
}
