package mvcc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// SnapshotMeta describes an exported store. A [Loader] checks the records against it.
type SnapshotMeta struct {
	Revision        int64
	CompactRevision int64 // -1 if the store was never compacted
	Keys            uint64
	Records         uint64
	// Chain is the part of the state hash ([Store.Hash]) that covers every change, in order.
	Chain uint64
	Live  uint64 // the part of the state hash that covers the existing keys; the Loader recomputes it
	// Raised is the revision to which a restored store was bumped ([Store.Raise], or etcd's offline restore), so
	// that it exceeds every revision that clients have seen. It is 0 if there was no bump. CompactRevision is at
	// least the bumped revision. etcd marks a bump with an empty record at that revision, which clients can't see but
	// HashKV includes.
	Raised int64
	// TimedSince is [Store.TimedSince].
	TimedSince TimeMark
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
	Attribution    Attribution
}

// Exporter produces the records of a snapshot: every version that survives compaction at the view's
// compacted revision, regardless of the progress of physical compaction. Equal states therefore export
// equal records.
//
// An Exporter doesn't keep its View in memory. It keeps only the chunks (the byte arrays that store the records)
// that it has yet to read, and two to six bytes per record. See scan.go.
type Exporter struct {
	meta  SnapshotMeta
	users userNames
	scan  scan
	// packed has one element for each chunk after the chunk being read. The element lists the records to export
	// from that chunk, in the encoding of exportedChunk.refs.
	packed [][]byte
	// current lists the records to export from the chunk being read, in revision order. current[next] is the
	// record that Next returns next.
	current []ref
	next    int
}

// ref identifies a record to export within a chunk. The high 32 bits are the record's offset in the chunk, so refs
// sort in revision order. The low 32 bits are the position of its key in key order (Record.Rank).
type ref uint64

// exportedChunk lists the records to export from one chunk. The field any is an arbitrary version in the chunk,
// which identifies the chunk and its place in revision order.
type exportedChunk struct {
	any version
	// refs holds two varints per record: the record's offset in the chunk and its Record.Rank, each as the
	// difference from the previous record's.
	refs         []byte
	offset, rank int64 // of the last record in refs; the base for the next differences
}

// Exporter starts an export of the view. It walks the index in key order, and groups the versions by the chunk
// that stores them. To avoid one long pause, sorting a chunk's versions into revision order is deferred until
// [Exporter.Next] reaches that chunk.
func (v *View) Exporter() *Exporter {
	e := &Exporter{meta: SnapshotMeta{Revision: v.rev, CompactRevision: v.compacted, Raised: v.raised,
		Chain: v.state.chain, Live: v.state.live, TimedSince: v.timedSince}, users: v.users}
	c, kept := &refCollector{byChunk: map[*chunk]*exportedChunk{}, copies: v.mergedCopies()}, v.tombstones()
	var leaves [][]item
	v.tree.ascendLeaves(span{open: true}, 0, func(items []item) bool { leaves = append(leaves, items); return true })
	// v is not used after this point, so it no longer pins the tree. Clearing leaves[i] then lets the garbage
	// collector free a leaf that the store has since replaced.
	for i := range leaves {
		for j := range leaves[i] {
			e.collect(&leaves[i][j], kept, c)
		}
		leaves[i] = nil
	}
	e.collectBelow(nil, kept, c)
	// Sort the chunks into revision order. Comparing any one version from each chunk is enough: the exported versions
	// of two chunks never interleave, even while compaction is merging chunks (see refCollector.copies).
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

// collect adds to the export the versions of one key that survive compaction. It must be called for each index item
// in key order.
//
// Tombstones at the compacted revision may be missing from the index (unindex.go). collect merges them in from the
// given iterator, consuming those whose keys sort at or before the item's key.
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
			first++ // skip the index's reference to the same tombstone, so that it is exported once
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

// collectBelow exports the iterator's tombstones whose keys are less than end, or all the rest if end is nil. These
// keys are no longer in the index, so collect won't count them; collectBelow adds them to e.meta.Keys.
func (e *Exporter) collectBelow(end []byte, kept *tombstones, c *refCollector) {
	for ; kept.more() && (end == nil || bytes.Compare(kept.at.key(), end) < 0); kept.advance() {
		e.add(kept.at, c)
		e.meta.Keys++
	}
}

// refCollector groups the versions to export by the chunk that stores them.
type refCollector struct {
	found   []*exportedChunk
	byChunk map[*chunk]*exportedChunk // for lookup; never ranged over
	last    *exportedChunk
	// copies has the records that a merge in progress has copied. They are all exported from the merge's new chunk,
	// although the index may still point to some originals, which would interleave with the other copies.
	copies copies
}

// copies lists versions in revision order.
type copies []version

// mergedCopies returns the records that a merge in progress had copied when the view was taken.
func (v *View) mergedCopies() (list copies) {
	for off := 0; off < v.merged; {
		_, at, next := v.merging.read(off)
		list, off = append(list, at), next
	}
	return list
}

// of returns the copy of v, or v if there is none.
func (c copies) of(v version) version {
	if len(c) == 0 || v.main < c[0].main || v.main > c[len(c)-1].main {
		return v
	}
	if i := sort.Search(len(c), func(i int) bool { return !c[i].less(&v) }); i < len(c) && !v.less(&c[i]) {
		return c[i]
	}
	return v
}

// add adds v to the records to export. Keys are visited in order, so the position of v's key (Record.Rank) is
// e.meta.Keys, the number of keys completed so far.
func (e *Exporter) add(v version, c *refCollector) {
	v = c.copies.of(v)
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

// unpack prepares the next chunk for reading: it decodes the chunk's list of records from e.packed into e.current,
// and sorts the list into revision order.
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
		CreateRevision: r.create, Version: r.version, Lease: r.lease, Attribution: e.users.decode(r.attribution)}, true
}

// Retained returns the size in bytes of the data that the store has dropped, but that stays in memory because the
// export has yet to read it.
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
