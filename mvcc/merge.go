package mvcc

// merge is the state of a compaction's rewrite phase. The phase walks the list of chunks, and replaces
// each run of adjacent sparse chunks with one new chunk that holds their live records. Index items are
// redirected to the copies incrementally. The source chunks stay in the history until the last record
// has been copied, so readers of the history are unaffected.
type merge struct {
	next int // position of the next chunk to examine, or of the current run
	// These fields are set while a run is being copied.
	sources int    // number of chunks in the run; 0 if there is no run
	out     *chunk // the new chunk
	chunk   int    // position within the run of the chunk being copied
	off     int    // offset of the next record in that chunk
}

// sparse reports whether c is worth rewriting. Normally it is if more than a quarter is dead or unused,
// so the history takes at most 4/3 of the live size. If a scan has yet to read c, rewriting frees no
// memory until then, so c is rewritten only if little of it is live.
func (c *chunk) sparse() bool {
	if c.scans.Load() > 0 {
		return c.live < len(c.data)/8
	}
	return c.live < len(c.data)-len(c.data)/4
}

// small reports whether c is less than half the maximum size, as a store's first chunks and merged
// chunks can be. A small chunk may be merged with a sparse neighbor, but doesn't start a merge.
func (s *Store) small(c *chunk) bool { return 2*len(c.data) < s.log.chunkBytes }

// tidyChunks is the number of new chunks after which the rewrite phase runs even without a compaction.
// It then merges chunks that were closed early because a large record didn't fit, and chunks that were
// skipped for a scan.
const tidyChunks = 64

// beginRewrite enters the rewrite phase. It drops the cursor of the earlier phases, which would keep
// all source chunks in memory.
func (s *Store) beginRewrite() {
	k := &s.compactor
	k.phase, k.cursor, k.lastKey, k.merge = phaseRewrite, cursor{}, nil, merge{}
	s.log.opened = 0
}

// rewriteStep continues the rewrite phase, and finishes the compaction when no sparse chunk remains.
func (s *Store) rewriteStep(left int) int {
	m := &s.compactor.merge
	for left > 0 {
		if m.sources > 0 {
			left = s.copyRecords(left)
			continue
		}
		last := len(s.log.chunks) - 1 // the writer is still filling it
		for m.next < last && (!s.log.chunks[m.next].sparse() || s.holdsUnindexed(s.log.chunks[m.next])) {
			m.next++
		}
		if m.next >= last {
			s.finishCompaction()
			return left
		}
		s.beginMerge()
		left--
	}
	return max(left, 0)
}

// beginMerge selects the run of chunks to merge around the sparse chunk at m.next.
func (s *Store) beginMerge() {
	m := &s.compactor.merge
	chunks := s.log.chunks
	joins := func(c *chunk, total int) bool {
		return (c.sparse() || s.small(c)) && !s.holdsUnindexed(c) && total+c.live <= s.log.chunkBytes
	}
	first, end, total := m.next, m.next+1, chunks[m.next].live
	for first > 0 && joins(chunks[first-1], total) {
		first--
		total += chunks[first].live
	}
	for end < len(chunks)-1 && joins(chunks[end], total) {
		total += chunks[end].live
		end++
	}
	*m = merge{next: first, sources: end - first}
	if total == 0 {
		s.install() // no live records to copy
		return
	}
	m.out = newChunk(total, chunks[first].first)
}

// copyRecords copies the run's live records to the new chunk until the budget left is used up.
func (s *Store) copyRecords(left int) int {
	m := &s.compactor.merge
	for ; left > 0; left-- {
		if m.chunk == m.sources {
			s.install()
			return left
		}
		src := s.log.chunks[m.next+m.chunk]
		if m.off >= src.used {
			m.chunk, m.off = m.chunk+1, 0
			continue
		}
		r, _, next := src.read(m.off)
		m.off = next
		left -= s.move(&r)
	}
	return left
}

// move copies r to the new chunk if the index still references it. It returns the budget that it used
// in addition to the lookup.
func (s *Store) move(r *record) int {
	it := s.tree.get(r.key)
	if it == nil {
		return 0
	}
	i := it.find(r.rev)
	if i < 0 {
		return 0
	}
	v, ok := s.compactor.merge.out.add(r)
	if !ok {
		panic("mvcc: chunks contain more live bytes than recorded")
	}
	moved := it.moved(i, v)
	s.tree.set(&moved)
	return keysPerChange + moved.count()/versionsPerKey
}

// install replaces the run with the new chunk. It builds a new list of chunks, because views share the old list.
func (s *Store) install() {
	m := &s.compactor.merge
	old := s.log.chunks
	end := m.next + m.sources
	chunks := make([]*chunk, 0, len(old)-m.sources+1)
	chunks = append(chunks, old[:m.next]...)
	if m.out != nil {
		m.out.last, m.out.deadAfter = old[end-1].last, old[end-1].deadAfter
		chunks = append(chunks, m.out)
	}
	s.log.chunks = append(chunks, old[end:]...)
	s.log.generation++
	retire(old[m.next:end])
	*m = merge{next: len(chunks)}
	s.view = nil
}
