package mvcc

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// SnapshotMeta describes an exported store. A [Loader] checks the records against it.
type SnapshotMeta struct {
	Revision        int64
	CompactRevision int64 // -1 if the store was never compacted
	Keys            uint64
	Records         uint64
	Chain           uint64 // the part of the state hash that covers all changes in order
	Live            uint64 // the part of the state hash that covers the existing keys
	// Raised is the revision to which a restored store was bumped ([Store.Raise], or etcd's offline
	// restore), so that it exceeds every revision that clients have seen. It is 0 if there was no bump. The
	// store is compacted at least to that revision. etcd stores an empty record there, which clients can't
	// see but HashKV includes.
	Raised int64
}

// Record is one version of one key in a snapshot. Records are exported in revision order, which is also
// the order of the history, so a loader can simply append them. Rank lets the loader place each key in
// the index without searching.
type Record struct {
	Rank           uint64 // zero-based position of the key among all exported keys, in key order
	Key, Value     []byte // alias the store's memory and must not be modified
	Revision       Revision
	CreateRevision int64
	Version        int64 // 0 for a tombstone, which has no value or lease
	Lease          int64
}

// Exporter produces the records of a snapshot: every version that survives compaction at the view's
// compacted revision, regardless of the progress of physical compaction. Equal states therefore export
// equal records.
//
// An Exporter doesn't retain its view. It retains only the chunks that it has yet to read (scan.go),
// and two to six bytes per record.
type Exporter struct {
	meta SnapshotMeta
	scan scan
	// packed holds the exportedChunk.refs of each chunk after the current chunk.
	packed [][]byte
	// current holds the sorted refs of the current chunk, and next is the position of the next ref to export.
	current []ref
	next    int
}

// ref identifies a record within a chunk. The high 32 bits are its offset and the low 32 bits its rank,
// so refs sort in revision order.
type ref uint64

// exportedChunk collects the refs of one chunk.
type exportedChunk struct {
	any version
	// refs holds two varints per record: the deltas of its offset and rank from the previous record.
	refs         []byte
	offset, rank int64 // values of the last record added
}

// Exporter starts an export. It walks the index and groups the versions by chunk. [Exporter.Next] sorts
// each chunk's versions only when it reaches the chunk, to avoid one long pause.
func (v *View) Exporter() *Exporter {
	e := &Exporter{meta: SnapshotMeta{Revision: v.rev, CompactRevision: v.compacted, Raised: v.raised,
		Chain: v.state.chain, Live: v.state.live}}
	c, kept := &refCollector{byChunk: map[*chunk]*exportedChunk{}}, v.tombstones()
	var leaves [][]item
	v.tree.ascendLeaves(span{open: true}, 0, func(items []item) bool { leaves = append(leaves, items); return true })
	// v is not used after this point, so each leaf that the writer has replaced can be freed once it is read.
	for i := range leaves {
		for j := range leaves[i] {
			e.collect(&leaves[i][j], kept, c)
		}
		leaves[i] = nil
	}
	e.collectBelow(nil, kept, c)
	// The indexed versions of different chunks never overlap in revision, even during a merge, so any
	// version of a chunk determines its position.
	slices.SortFunc(c.found, func(a, b *exportedChunk) int {
		if a.any.less(&b.any) {
			return -1
		}
		return 1
	})
	chunks := make([]*chunk, len(c.found))
	for i, found := range c.found {
		chunks[i], e.packed = found.any.at, append(e.packed, found.refs)
	}
	e.scan = newScan(chunks)
	e.unpack()
	return e
}

// collect adds the exported versions of one key. It first adds the unindexed tombstones (unindex.go) of
// smaller keys.
func (e *Exporter) collect(it *item, kept *tombstones, c *refCollector) {
	first := 0
	if e.meta.CompactRevision >= 0 {
		first = it.kept(e.meta.CompactRevision)
	}
	if kept.more() {
		e.collectBelow(it.key(), kept, c)
	}
	before := e.meta.Records
	if kept.more() && bytes.Equal(kept.at.key(), it.key()) {
		if first < it.count() && it.nth(first).main == kept.rev {
			first++ // the index still has the same tombstone
		}
		e.add(kept.at, c)
		kept.advance()
	}
	for i := first; i < it.count(); i++ {
		e.add(it.nth(i), c)
	}
	if e.meta.Records > before {
		e.meta.Keys++
	}
}

// collectBelow adds the unindexed tombstones of the keys below end, or all remaining ones if end is nil.
func (e *Exporter) collectBelow(end []byte, kept *tombstones, c *refCollector) {
	for ; kept.more() && (end == nil || bytes.Compare(kept.at.key(), end) < 0); kept.advance() {
		e.add(kept.at, c)
		e.meta.Keys++
	}
}

// refCollector groups versions by chunk.
type refCollector struct {
	found   []*exportedChunk
	byChunk map[*chunk]*exportedChunk // for lookup; never ranged over
	last    *exportedChunk
}

// add records a version of the current key, whose rank is e.meta.Keys.
func (e *Exporter) add(v version, c *refCollector) {
	if c.last == nil || c.last.any.at != v.at {
		if c.last = c.byChunk[v.at]; c.last == nil {
			c.last = &exportedChunk{any: v}
			c.byChunk[v.at], c.found = c.last, append(c.found, c.last)
		}
	}
	in := c.last
	offset, rank := int64(v.keyAt)-int64(sizeUvarint(uint64(v.keyBytes()))), int64(e.meta.Keys)
	in.refs = binary.AppendUvarint(binary.AppendVarint(in.refs, offset-in.offset), uint64(rank-in.rank))
	in.offset, in.rank = offset, rank
	e.meta.Records++
}

// unpack decodes and sorts the refs of the next chunk into e.current.
func (e *Exporter) unpack() {
	e.current, e.next = e.current[:0], 0
	if len(e.packed) == 0 {
		return
	}
	var offset int64
	var rank uint64
	for b := e.packed[0]; len(b) > 0; {
		offsets, n := binary.Varint(b)
		ranks, m := binary.Uvarint(b[n:])
		offset, rank, b = offset+offsets, rank+ranks, b[n+m:]
		e.current = append(e.current, ref(offset)<<32|ref(uint32(rank)))
	}
	e.packed[0], e.packed = nil, e.packed[1:]
	slices.Sort(e.current)
}

// Meta describes the records that Next returns.
func (e *Exporter) Meta() SnapshotMeta { return e.meta }

// Next returns the next record, or false after the last record.
func (e *Exporter) Next() (Record, bool) {
	if e.next == len(e.current) {
		return Record{}, false
	}
	next := e.current[e.next]
	r, _, _ := e.scan.chunks[0].read(int(next >> 32))
	if e.next++; e.next == len(e.current) {
		e.scan.advance()
		e.unpack()
	}
	return Record{Rank: uint64(uint32(next)), Key: r.key, Value: r.value, Revision: r.rev,
		CreateRevision: r.create, Version: r.version, Lease: r.lease}, true
}

// Retained returns the bytes that the store has freed but the export still keeps in memory.
func (e *Exporter) Retained() int64 { return e.scan.retained() }

// Close releases an export that hasn't been read to the end.
func (e *Exporter) Close() {
	e.scan.close()
	e.packed, e.current, e.next = nil, nil, 0
}

// Export calls f for every record, and stops at the first error from f.
func (v *View) Export(f func(Record) error) error {
	e := v.Exporter()
	defer e.Close()
	for {
		r, ok := e.Next()
		if !ok {
			return nil
		}
		if err := f(r); err != nil {
			return err
		}
	}
}
