package unit

import (
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// layout lists the number of batches that each start of a member writes. More than 30 batches fill a segment. A
// restart replaces a segment with fewer than 9 batches, unless that segment is the first.
type layout []int

// everyBatch returns a case for each kind of damage to each batch, in logs with long segments before and after short segments.
func everyBatch() (cases []func()) {
	for _, l := range []layout{{36}, {12, 4}, {3, 9}, {12, 9, 4}} {
		for start, count := range l {
			if start < len(l)-1 {
				count-- // the next segment has a copy of the last batch
			}
			for i := range count {
				cases = append(cases,
					func() { l.damage(start, i, "was erased", batch.zero) },
					func() { l.damage(start, i, "had a flipped bit", func(b batch) { b.flipData(0) }) })
			}
		}
	}
	return cases
}

// damage harms batch i of one start. Each batch except the newest is proven durable by its successor.
func (l layout) damage(start, i int, how string, harm func(batch)) {
	f := newLogFiles(wal.SyncGroup)
	var damaged batch
	var index raft.Index
	for s, count := range l {
		if s > 0 {
			f.restart()
		}
		first := f.last + 1
		batches := f.appendBatches(1)
		if s == 2 {
			f.checkpoint() // the older segments are then replayed with a proven position in a later segment
		}
		batches = append(batches, f.appendBatches(count-1)...)
		if s == start {
			damaged, index = batches[i], first+raft.Index(i)
		}
		if s == start && i+1 < count && batches[i+1].file != damaged.file {
			f.checkpoint() // until then, the loss of a segment's last batch looks like a shorter copy of that segment
		}
	}
	harm(damaged)
	situation := fmt.Sprintf("in a WAL with %d entries in several segments, the batch with entry %d %s", f.last, index, how)
	if index < f.last {
		damaged.requireLocated(situation, f.repairable(situation, index), damaged.offset)
	} else {
		f.endsAt(situation, index-1)
	}
}
