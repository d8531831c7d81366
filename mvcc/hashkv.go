package mvcc

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
)

// kvHash computes etcd's HashKV: the CRC-32C of "key", which is the name of etcd's bucket, followed by
// every record in revision order, encoded as follows:
//
//	+---------------+---+--------------+-----------+---------------------+
//	| main 8 bytes  | _ | sub 8 bytes  | t: only a | mvccpb.KeyValue in  |
//	| big-endian    |   | big-endian   | tombstone | protobuf            |
//	+---------------+---+--------------+-----------+---------------------+
//
// A store whose revision was bumped during a restore has one more record, at the bumped revision and without a key
// or value (see Raised in [SnapshotMeta]).
type kvHash struct {
	sum    uint32
	buf    []byte
	raised int64 // revision of the empty record for a revision bump; 0 if there is none or it has been hashed
}

func newKVHash(raised int64) kvHash {
	return kvHash{sum: crc32.Update(0, castagnoli, []byte("key")), raised: raised}
}

// revisionBytes is the length of a revision as etcd encodes it for the keys of its database, without the suffix
// that marks a tombstone.
const revisionBytes = 8 + 1 + 8

// appendRevision appends r to b as etcd encodes it for the keys of its database: the main revision, an underscore
// and the sub-revision.
func appendRevision(b []byte, r Revision) []byte {
	b = append(binary.BigEndian.AppendUint64(b, uint64(r.Main)), '_')
	return binary.BigEndian.AppendUint64(b, uint64(r.Sub))
}

// add adds one record to the hash.
func (h *kvHash) add(r *record) {
	if r.rev.Main > h.raised {
		h.finish()
	}
	h.sum = crc32.Update(h.sum, castagnoli, h.encode(r))
}

// addCRC adds consecutive records to the hash, given their CRC. first is a lower bound on their revisions, on the same
// side of a revision bump as all the records.
func (h *kvHash) addCRC(first Revision, crc partCRC) {
	if first.Main > h.raised {
		h.finish()
	}
	h.sum = crc.after(h.sum)
}

// encode returns the bytes that are hashed for r. They are valid until the next call.
func (h *kvHash) encode(r *record) []byte {
	b := appendRevision(h.buf[:0], r.rev)
	if r.tombstone() {
		b = append(b, 't')
	}
	h.buf = appendKeyValue(b, r)
	return h.buf
}

// finish returns the hash. If the store's revision was bumped during a restore, finish first hashes the empty
// record that etcd stores at that revision, unless the record has already been hashed.
func (h *kvHash) finish() uint32 {
	if h.raised > 0 {
		h.sum = crc32.Update(h.sum, castagnoli, appendRevision(nil, Revision{Main: h.raised}))
		h.raised = 0
	}
	return h.sum
}

// appendKeyValue appends the protobuf encoding of mvccpb.KeyValue {key=1 create_revision=2
// mod_revision=3 version=4 value=5 lease=6}, with the fields in order and zero values omitted. A
// tombstone has only a key.
func appendKeyValue(b []byte, r *record) []byte {
	b = appendBytes(b, 1, r.key)
	if r.tombstone() {
		return b
	}
	b = appendInt(b, 2, r.create)
	b = appendInt(b, 3, r.rev.Main)
	b = appendInt(b, 4, r.version)
	b = appendBytes(b, 5, r.value)
	return appendInt(b, 6, r.lease)
}

// sizeKeyValue returns the length of appendKeyValue's output, without reading the value's bytes.
func sizeKeyValue(r *record) int {
	size := sizeBytes(r.key)
	if r.tombstone() {
		return size
	}
	return size + sizeInt(r.create) + sizeInt(r.rev.Main) + sizeInt(r.version) + sizeBytes(r.value) + sizeInt(r.lease)
}

// sizeInt and sizeBytes return the encoded length of a protobuf field.
func sizeInt(x int64) int {
	if x == 0 {
		return 0
	}
	return 1 + sizeUvarint(uint64(x))
}

func sizeBytes(x []byte) int {
	if len(x) == 0 {
		return 0
	}
	return 1 + sizeUvarint(uint64(len(x))) + len(x)
}

func sizeUvarint(x uint64) int { return (bits.Len64(x|1) + 6) / 7 }

func appendInt(b []byte, field byte, x int64) []byte {
	if x == 0 {
		return b
	}
	return binary.AppendUvarint(append(b, field<<3), uint64(x))
}

func appendBytes(b []byte, field byte, x []byte) []byte {
	if len(x) == 0 {
		return b
	}
	b = binary.AppendUvarint(append(b, field<<3|2), uint64(len(x)))
	return append(b, x...)
}

// HashKV returns etcd's hash of all revisions up to rev, or up to the current revision if rev is 0.
// compactRev is the compacted revision on which the hash is based, or -1, and hashRev is the last
// revision hashed.
//
// [Store.CompactStep] caches a hash for each of the last ten compactions. If rev is the revision of a cached hash,
// the results describe the store just before that compaction.
//
// HashKV reads the whole history, which takes milliseconds per ten thousand keys. It fails with
// [ErrCompacted] or [ErrFutureRevision].
func (v *View) HashKV(rev int64) (hash uint32, compactRev, hashRev int64, err error) {
	for _, h := range v.hashes {
		if h.Revision == rev && rev != 0 { // a compaction at 0 must not hide the current revision
			return h.Hash, h.CompactRevision, h.Revision, nil
		}
	}
	switch {
	case rev > v.rev:
		return 0, 0, 0, ErrFutureRevision
	case rev > 0 && rev < v.compacted:
		return 0, 0, 0, ErrCompacted
	case rev == 0:
		rev = v.rev
	}
	h := newKVHash(v.raised)
	old := v.hashedOld(rev)
	for c := (cursor{ext: v.log}); ; {
		r, at, ok := c.next()
		if !ok || r.rev.Main > rev {
			return h.finish(), v.compacted, rev, nil
		}
		if old.has(&r, &at) {
			h.add(&r)
		}
	}
}

// hashedOld returns the set of records that HashKV(rev) may hash: all records above the compacted revision, and
// some of the older records. As in etcd, an older record is included if it survived the last compaction and would
// also survive a compaction at rev. If a compaction at rev would keep no version of any key, the second condition
// doesn't apply. A tombstone at the compacted revision is never included.
func (v *View) hashedOld(rev int64) selection {
	old := v.selectOld()
	if v.compacted < 0 || rev < v.compacted {
		return old
	}
	all := span{open: true}
	keepAny := v.raised > 0 // a compaction always keeps the empty record of a revision bump
	v.tree.ascend(all, func(it *item) bool {
		keepAny = keepAny || it.liveAt(rev)
		return !keepAny
	})
	v.tree.ascend(all, func(it *item) bool {
		base, ok := it.versionAt(v.compacted)
		if !ok || base.tombstone() {
			return true
		}
		if now, _ := it.versionAt(rev); !keepAny || now == base {
			old.add(&base)
		}
		return true
	})
	return old
}
