package mvcc

import "slices"

// Rows iterates over the rows that etcd's database would hold in its "key" bucket for the state of a View. There
// is one row for each version that an [Exporter] produces, in revision order and encoded as described in
// hashkv.go. If the revision was bumped during a restore ([Store.Raise]), there is also an empty row at that
// revision. [Rows.Rewind] restarts the iteration.
//
// Rows needs little memory, because the history is already in revision order. All records above the
// compacted revision are included. At or below that revision, only the index knows which records are
// still live, so [View.Rows] lists those records in advance.
type Rows struct {
	log        extent
	raisedTo   int64 // the revision of a bump by Store.Raise, or 0
	scan       scan  // the chunks yet to be read; set only by Consume
	old        selection
	next       cursor
	raised     int64 // equals raisedTo until the empty row at that revision is returned, then 0
	key, value []byte
	held       record // a record that was read ahead, to be returned after the empty row

	users       userNames
	attribution []byte // of the last row
}

// Rows returns an iterator over the view's rows. If the store has been compacted, it first walks the index.
func (v *View) Rows() *Rows {
	r := &Rows{log: v.log, raisedTo: v.raised, old: v.selectOld(), users: v.users}
	r.old.whole = v.unindexed
	if v.compacted >= 0 {
		v.tree.ascend(span{open: true}, func(it *item) bool {
			if i := it.kept(v.compacted); i < it.count() {
				if first := it.nth(i); first.main <= v.compacted {
					r.old.add(&first)
				}
			}
			return true
		})
	}
	r.Rewind()
	return r
}

// Rewind restarts the iteration at the first row.
func (r *Rows) Rewind() {
	r.next, r.raised, r.held = cursor{ext: r.log}, r.raisedTo, record{}
}

// Consume is like Rewind, but starts a final pass that releases each chunk of rows after reading it (see scan.go).
// Rewind must not be called afterwards.
func (r *Rows) Consume() {
	r.log.chunks = slices.Clone(r.log.chunks)
	r.scan = newScan(r.log.chunks)
	r.Rewind()
}

// Retained returns the size in bytes of the data that the store has dropped, but that stays in memory because the
// iterator has yet to read it. It returns 0 before Consume is called.
func (r *Rows) Retained() int64 { return r.scan.retained() }

// Close releases the rows that remain unread after Consume.
func (r *Rows) Close() {
	r.scan.close()
	*r = Rows{}
}

// release lets the garbage collector free the chunks that the iterator has finished reading. It does nothing
// before Consume is called.
func (r *Rows) release() {
	for len(r.scan.chunks) > len(r.log.chunks)-r.next.chunk {
		delete(r.old.bitmaps, r.scan.chunks[0])
		r.scan.advance()
	}
}

// Next returns the next row, which is valid until the next call. ok is false at the end.
func (r *Rows) Next() (key, value []byte, ok bool) {
	rec, ok := r.record()
	r.attribution = rec.attribution
	if r.raised > 0 && (!ok || rec.rev.Main > r.raised) {
		r.key = appendRevision(r.key[:0], Revision{Main: r.raised})
		r.raised, r.held, r.attribution = 0, rec, nil
		return r.key, nil, true
	}
	if !ok {
		return nil, nil, false
	}
	r.key = appendRevision(r.key[:0], rec.rev)
	if rec.tombstone() {
		r.key = append(r.key, 't')
	}
	r.value = appendKeyValue(r.value[:0], &rec)
	return r.key, r.value, true
}

// Skip advances past the next row, and returns the lengths of its key and value. ok is false at the
// end. Skip is much faster than Next.
func (r *Rows) Skip() (key, value int, ok bool) {
	rec, ok := r.record()
	r.attribution = rec.attribution
	if r.raised > 0 && (!ok || rec.rev.Main > r.raised) {
		r.raised, r.held, r.attribution = 0, rec, nil
		return revisionBytes, 0, true
	}
	if !ok {
		return 0, 0, false
	}
	key = revisionBytes
	if rec.tombstone() {
		key++
	}
	return key, sizeKeyValue(&rec), true
}

// Attribution returns the time and the author of the row that Next or Skip has just passed.
func (r *Rows) Attribution() Attribution { return r.users.decode(r.attribution) }

func (r *Rows) record() (record, bool) {
	if held := r.held; held.key != nil {
		r.held = record{}
		return held, true
	}
	for {
		rec, at, ok := r.next.next()
		r.release()
		if !ok || r.old.has(&rec, &at) {
			return rec, ok
		}
	}
}
