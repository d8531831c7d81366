package mvcc

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// version is the index's reference to one version of a key. It takes 24 bytes, and points to the record in a chunk
// that holds the key and value.
type version struct {
	at    *chunk
	main  int64
	keyAt uint32 // offset of the key in at.data
	meta  uint32 // key length in the low 31 bits; the top bit is set for a tombstone
}

const tombstoneBit = 1 << 31

func newVersion(c *chunk, keyAt int, r *record) version {
	v := version{at: c, main: r.rev.Main, keyAt: uint32(keyAt), meta: uint32(len(r.key))}
	if r.tombstone() {
		v.meta |= tombstoneBit
	}
	return v
}

func (v *version) tombstone() bool { return v.meta&tombstoneBit != 0 }

func (v *version) keyBytes() int { return int(v.meta &^ tombstoneBit) }

// key returns the record's key, which aliases the chunk.
func (v *version) key() []byte {
	end := int(v.keyAt) + v.keyBytes()
	return v.at.data[v.keyAt:end:end]
}

// load decodes the record.
func (v *version) load() (r record) {
	v.at.readAt(int(v.keyAt), v.keyBytes(), &r)
	return r
}

// sub returns the version's sub-revision, its position among the writes of its transaction. The sub-revision is
// decoded from the chunk, because v caches only the main revision.
func (v *version) sub() int64 {
	p := int(v.keyAt) + v.keyBytes()
	_, n := binary.Uvarint(v.at.data[p:])
	sub, _ := binary.Uvarint(v.at.data[p+n:])
	return int64(sub)
}

func (v *version) revision() Revision { return Revision{Main: v.main, Sub: v.sub()} }

// less orders versions by revision.
func (v *version) less(o *version) bool {
	return v.main < o.main || v.main == o.main && v.sub() < o.sub()
}

// encodedBytes returns the record's total length in its chunk.
func (v *version) encodedBytes() int {
	var r record
	end := v.at.readAt(int(v.keyAt), v.keyBytes(), &r)
	var pre [binary.MaxVarintLen64]byte
	return end - int(v.keyAt) + binary.PutUvarint(pre[:], uint64(v.keyBytes()))
}

// item is the index entry for one key. The newest version is stored inline. Most keys have no older
// versions, so those are stored separately.
//
// Invariants:
//  1. An item that a view can see never changes. A write stores a new item in a copy of the leaf.
//     The two items' lists may share a backing array, since the old item sees a shorter length.
//  2. All versions have the same key, and are in increasing revision order.
//  3. Two tombstones are never adjacent. The oldest version is a tombstone only if it is at the
//     compacted revision, or below that revision while physical compaction is pending.
type item struct {
	version
	older *past
}

// past holds a key's versions other than the newest. A single older version is stored inline, in 24 bytes and
// without a list. That case is typical of a deleted key (one put, then the tombstone), and must be cheap because
// deletes are accepted even when the storage quota is exhausted.
type past struct {
	// If list is nil, these three fields locate the only older version; see the same fields of the version struct. To
	// save space, the revision is not cached but decoded from the record.
	at          *chunk
	keyAt, meta uint32

	list *[]version // all older versions, if there are at least two
}

// pastOf returns a *past that holds a key's older versions. It takes ownership of list, which must have at least two
// elements.
func pastOf(list []version) *past {
	both := &struct { // one allocation
		past
		versions []version
	}{versions: list}
	both.list = &both.versions
	return &both.past
}

func pastOfOne(v version) *past { return &past{at: v.at, keyAt: v.keyAt, meta: v.meta} }

func (p *past) only() version {
	v := version{at: p.at, keyAt: p.keyAt, meta: p.meta}
	main, _ := binary.Uvarint(v.at.data[int(v.keyAt)+v.keyBytes():])
	v.main = int64(main)
	return v
}

// history returns the key's versions other than the newest, oldest first. If there is exactly one, the result uses
// buf as its storage, to avoid an allocation.
func (it *item) history(buf *[1]version) []version {
	switch {
	case it.older == nil:
		return nil
	case it.older.list != nil:
		return *it.older.list
	}
	buf[0] = it.older.only()
	return buf[:]
}

// with returns a copy of the item with v added as its newest version. The receiver may be nil, and the
// result must replace it. viewed is the revision of the newest view, or 0. No view can see an item that was written
// after that revision, so such an item's list is extended in place.
func (it *item) with(v version, viewed int64) item {
	switch {
	case it == nil:
		return item{version: v}
	case it.older == nil:
		return item{version: v, older: pastOfOne(it.version)}
	case it.older.list == nil:
		return item{version: v, older: pastOf([]version{it.older.only(), it.version})}
	case it.main > viewed:
		*it.older.list = append(*it.older.list, it.version)
		return item{version: v, older: it.older}
	}
	return item{version: v, older: pastOf(append(*it.older.list, it.version))}
}

// versionAt returns the newest version at or below revision rev, which may be a tombstone. It returns
// false if there is no such version.
func (it *item) versionAt(rev int64) (version, bool) {
	if it.main <= rev {
		return it.version, true
	}
	old := it.history(new([1]version))
	i := sort.Search(len(old), func(i int) bool { return old[i].main > rev })
	if i == 0 {
		return version{}, false
	}
	return old[i-1], true
}

// liveAt reports whether the key exists at revision rev.
func (it *item) liveAt(rev int64) bool {
	v, ok := it.versionAt(rev)
	return ok && !v.tombstone()
}

// count returns the number of versions.
func (it *item) count() int {
	switch {
	case it.older == nil:
		return 1
	case it.older.list == nil:
		return 2
	}
	return len(*it.older.list) + 1
}

// nth returns the i-th version, counting from the oldest at 0.
func (it *item) nth(i int) version {
	if i+1 >= it.count() {
		return it.version
	}
	return it.history(new([1]version))[i]
}

// find returns the position of the version written at rev, or -1.
func (it *item) find(rev Revision) int {
	n := it.count()
	i := sort.Search(n, func(i int) bool { v := it.nth(i); return v.main >= rev.Main })
	for ; i < n; i++ {
		v := it.nth(i)
		if v.main != rev.Main {
			break
		}
		if v.sub() == rev.Sub {
			return i
		}
	}
	return -1
}

// kept returns the position of the first version that a compaction at rev keeps, or count() if it keeps
// none. A compaction keeps all versions above rev. It also keeps the newest version at or below rev,
// unless that is a tombstone below rev.
func (it *item) kept(rev int64) int {
	old := it.history(new([1]version))
	i := sort.Search(len(old), func(i int) bool { return old[i].main > rev })
	if i == len(old) && it.main <= rev {
		i++
	}
	if i == 0 {
		return 0
	}
	if v := it.nth(i - 1); v.tombstone() && v.main < rev {
		return i
	}
	return i - 1
}

// from returns the item without its n oldest versions. It copies the list, because a subslice would
// keep the dropped versions' chunks in memory.
func (it *item) from(n int) item {
	switch left := it.count() - 1 - n; {
	case left <= 0:
		return item{version: it.version}
	case left == 1:
		return item{version: it.version, older: pastOfOne(it.nth(n))}
	}
	return item{version: it.version, older: pastOf(slices.Clone((*it.older.list)[n:]))}
}

// moved returns a copy of the item with its i-th version replaced by v, and the versions just before the i-th
// replaced by earlier. It copies the list of older versions, unless only the newest version changes.
func (it *item) moved(i int, v version, earlier []version) item {
	next, first := *it, i-len(earlier)
	newest := i+1 == it.count()
	if newest {
		next.version = v
	}
	switch {
	case newest && len(earlier) == 0:
	case it.older.list != nil:
		versions := slices.Clone(*it.older.list)
		copy(versions[first:], earlier)
		if !newest {
			versions[i] = v
		}
		next.older = pastOf(versions)
	case newest:
		next.older = pastOfOne(earlier[0])
	default:
		next.older = pastOfOne(v)
	}
	return next
}

// span is the set of keys that a request's key and range end select.
type span struct {
	lo, hi []byte
	single bool // only the key lo
	open   bool // every key from lo on
}

// spanOf interprets a key and range end as etcd's Range does.
func spanOf(key, end []byte) span {
	switch {
	case len(end) == 0:
		return span{lo: key, single: true}
	case len(end) == 1 && end[0] == 0:
		return span{lo: key, open: true}
	}
	return span{lo: key, hi: end}
}

// empty reports whether no key can be in s.
func (s span) empty() bool { return !s.single && !s.open && bytes.Compare(s.lo, s.hi) >= 0 }

// below reports whether key precedes the end of the range s, that is, whether key is in s or sorts before s.
func (s span) below(key []byte) bool {
	if s.single {
		return bytes.Compare(key, s.lo) <= 0
	}
	return s.open || bytes.Compare(key, s.hi) < 0
}
