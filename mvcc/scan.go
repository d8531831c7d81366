package mvcc

// scan holds the chunks for a long sequential read of the history, such as a snapshot or backup. A View would keep
// all of the old data in memory until the read finishes, while clients compact the store and fill it up to the
// quota again. A scan keeps only the chunks that it has yet to read. It also reports how many of those bytes the
// store itself no longer needs, so that the caller can speed up the read.
//
// Invariant: a scan adds one to chunk.scans of every chunk that it holds. If a scan is abandoned without close, the
// only effect is that compaction rewrites those chunks later than usual.
type scan struct {
	chunks []*chunk // chunks[0] is being read
}

// newScan returns a scan of chunks. It takes ownership of the slice.
func newScan(chunks []*chunk) scan {
	for _, c := range chunks {
		c.scans.Add(1)
	}
	return scan{chunks: chunks}
}

// advance releases the chunk that the scan has just finished reading, and moves on to the next chunk.
func (s *scan) advance() {
	s.chunks[0].scans.Add(-1)
	s.chunks[0], s.chunks = nil, s.chunks[1:]
}

func (s *scan) close() {
	for len(s.chunks) > 0 {
		s.advance()
	}
}

// retained returns the size of the scan's chunks that the store has already dropped.
func (s *scan) retained() (bytes int64) {
	for _, c := range s.chunks {
		if c.retired.Load() {
			bytes += int64(c.size())
		}
	}
	return bytes
}

// retire marks chunks that the store no longer uses. A snapshot or backup that has yet to read them can then
// report how much memory it alone keeps alive (scan.retained).
func retire(chunks []*chunk) {
	for _, c := range chunks {
		c.retired.Store(true)
	}
}
