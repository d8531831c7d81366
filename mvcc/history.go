package mvcc

import "sort"

// extent is an immutable snapshot of the history, the store's records in revision order. It consists of the list
// of chunks and the length of the last chunk when the snapshot was taken. The writer appends only beyond that
// length, and compaction replaces the list instead of modifying it, so any goroutine may read an extent at any
// time.
type extent struct {
	chunks []*chunk
	tail   int // bytes used in the last chunk when the snapshot was taken
}

// end returns the offset at which the records of chunk i ended when the snapshot e was taken. The last chunk may
// have grown since then.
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
			// Don't return c, even at the end of the history: c.next has then moved c past the last chunk, so c would
			// miss the records that are later appended to that chunk.
			return before
		}
	}
}

// cursor iterates in revision order over the records in ext, a snapshot of the store's history.
type cursor struct {
	ext        extent
	chunk, off int
}

// more moves the cursor past the chunks that it has read, and reports whether a record remains.
func (c *cursor) more() bool {
	for c.chunk < len(c.ext.chunks) && c.off >= c.ext.end(c.chunk) {
		c.chunk, c.off = c.chunk+1, 0
	}
	return c.chunk < len(c.ext.chunks)
}

// atChunk returns the chunk whose first record is next, or nil.
func (c *cursor) atChunk() *chunk {
	if c.more() && c.off == 0 {
		return c.ext.chunks[c.chunk]
	}
	return nil
}

// next returns the next record and its location, or false at the end.
func (c *cursor) next() (record, version, bool) {
	if !c.more() {
		return record{}, version{}, false
	}
	r, v, next := c.ext.chunks[c.chunk].read(c.off)
	c.off = next
	return r, v, true
}

// history stores all versions of all keys, as records in revision order in a list of chunks. Only the store's
// writer uses it. Writes only append to the list, and compaction replaces the list with a new one.
type history struct {
	chunks     []*chunk
	chunkBytes int   // target size of a chunk; a single large record may exceed it
	generation int64 // incremented whenever compaction replaces the list
	opened     int   // chunks created since compaction last began to look for chunks to merge

	sharedBytes int // see Store.ShareValues
}

// extent returns a snapshot of the current history.
func (h *history) extent() extent {
	n := len(h.chunks)
	if n == 0 {
		return extent{}
	}
	return extent{chunks: h.chunks[:n:n], tail: h.chunks[n-1].used}
}

// append stores r at the end of the history, and returns its location. deadBefore is the total of reclaimable
// bytes (Store.dead) before r was written. If r needs a new chunk, the total is saved in the previous chunk for
// deadAt.
func (h *history) append(r *record, deadBefore int64) version {
	if n := len(h.chunks); n > 0 {
		if v, ok := h.chunks[n-1].add(r); ok {
			return v
		}
		h.chunks[n-1].deadAfter = deadBefore
	}
	c, v := h.chunkWith(r)
	h.opened++
	// Views share the array behind h.chunks, but each sees only the elements that existed when it was created.
	// This append therefore never writes to an element that a view can read.
	h.chunks = append(h.chunks, c)
	return v
}

// chunkWith returns a new chunk whose first record is r, and the record's location.
func (h *history) chunkWith(r *record) (*chunk, version) {
	if h.shares(r.value) {
		return newSharedChunk(r)
	}
	c := newChunk(h.nextSize(r), r.rev)
	v, ok := c.add(r)
	if !ok {
		panic("mvcc: record does not fit in the chunk allocated for it")
	}
	return c, v
}

// join appends the chunks that a LoaderPart has filled. The store must not have readers yet.
//
// deadBefore is the total of reclaimable bytes for all earlier records. The LoaderPart started its own running total
// (chunk.deadAfter) at zero, so join adds deadBefore to each chunk's total.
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
// uses little memory. They start again after a shared value, because the next such value would leave a large chunk
// mostly empty.
func (h *history) nextSize(r *record) int {
	size := min(chunkBytesMin, h.chunkBytes)
	if n := len(h.chunks); n > 0 {
		size = min(max(size, 2*len(h.chunks[n-1].data)), h.chunkBytes)
	}
	need := r.sizeMax()
	if need > size/16 {
		size -= size % need // large records often have equal sizes, so allocate a whole multiple
	}
	return max(size, need)
}

// deadAt returns the bytes that compactions up to revision rev reclaim: the sum of record.dead over all records at or
// below rev, including records that are already removed. The caller passes the sum over all revisions as total.
//
// deadAt finds the first chunk with records above rev, and subtracts those records from the running total at the end
// of that chunk. They can't have been removed, because rev is never below the compacted revision.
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
