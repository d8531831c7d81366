package mvcc

// selection is a set of records: all records above the compacted revision, and chosen records at or below it. It
// separates the old records that survived compaction from discarded records that are still in memory. The caller
// adds records in key order while walking the index, and then tests each record in revision order while walking
// the history. This needs no sorting and little memory.
type selection struct {
	compacted int64
	whole     int64               // a revision whose records are all selected, or 0
	bitmaps   map[*chunk][]uint64 // per chunk, a bit for each selected record, at key offset / bitmapStride
	moved     map[Revision]bool   // selected records whose chunk has no bitmap; see add
	// at and bits cache the most recently used entry of bitmaps.
	at   *chunk
	bits []uint64
}

// bitmapStride is the number of bytes of a chunk that one bit of a selection's bitmap stands for. Every record is
// longer, so no two records share a bit.
const bitmapStride = 4

// selectOld returns a selection that contains the view's records above the compacted revision. The caller then
// adds the older records that it wants.
func (v *View) selectOld() selection {
	s := selection{compacted: v.compacted, bitmaps: map[*chunk][]uint64{}, moved: map[Revision]bool{}}
	for _, c := range v.log.chunks {
		if c.first.Main <= v.compacted {
			s.bitmaps[c] = make([]uint64, len(c.data)/(64*bitmapStride)+1)
		}
	}
	return s
}

// add adds v, a version at or below the compacted revision, to the selection. Normally it sets a bit in the bitmap of
// v's chunk. While compaction is merging chunks, however, v may point into the merge's output chunk, which isn't in
// the history yet and has no bitmap. add then records v's revision in s.moved. Only one merge runs at a time, so
// s.moved covers at most one chunk.
func (s *selection) add(v *version) {
	if s.at != v.at {
		s.at, s.bits = v.at, s.bitmaps[v.at]
	}
	if s.bits != nil {
		at := v.keyAt / bitmapStride
		s.bits[at/64] |= 1 << (at % 64)
		return
	}
	s.moved[v.revision()] = true
}

func (s *selection) has(r *record, v *version) bool {
	if r.rev.Main > s.compacted || r.rev.Main == s.whole {
		return true
	}
	if s.at != v.at {
		s.at, s.bits = v.at, s.bitmaps[v.at]
	}
	at := v.keyAt / bitmapStride
	return s.bits[at/64]&(1<<(at%64)) != 0 || len(s.moved) > 0 && s.moved[r.rev]
}
