package mvccmodel

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/holdfast-db/holdfast/mvcc"
)

// This file models the content of etcd's database, for its hash and for the quota. A compaction keeps each key's last
// change up to the compacted revision, unless that change is a deletion below the revision. The content therefore
// depends only on the last compaction.

// Compaction records one compaction.
type Compaction struct {
	Revision int64
	Before   int64 // the compacted revision until then
}

// Compact makes a revision the compacted one.
func (s *Store) Compact(rev int64) error {
	switch {
	case rev <= s.Compacted:
		return mvcc.ErrCompacted
	case rev > s.Revision:
		return mvcc.ErrFutureRevision
	}
	s.Compactions = append(s.Compactions, Compaction{Revision: rev, Before: s.Compacted})
	s.Compacted = rev
	return nil
}

// kept returns the positions in Changes of the versions that etcd's index keeps in a compaction at rev. A compaction
// includes the deletions at rev, and HashKV doesn't.
func (s *Store) kept(rev int64, deletions bool) map[int]bool {
	m := map[int]bool{}
	for _, key := range s.sorted {
		if i := s.newest(key, rev); i >= 0 && (!s.Changes[i].Deleted() || deletions && s.Changes[i].ModRevision == rev) {
			m[i] = true
		}
	}
	return m
}

// table calls f with each change that etcd's database holds once it is compacted.
func (s *Store) table(compacted int64, f func(position int, c *Change)) {
	kept := s.kept(compacted, true)
	for i := range s.Changes {
		if c := &s.Changes[i]; c.ModRevision > compacted || kept[i] {
			f(i, c)
		}
	}
}

// hash is etcd's loop over its table, compacted at a revision: CRC-32C over "key"
// and all records up to rev, of the compacted ones only those in kept.
func (s *Store) hash(rev, compacted int64, kept map[int]bool) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	sum := crc32.Update(0, table, []byte("key"))
	var key, value []byte
	s.table(compacted, func(i int, c *Change) {
		switch {
		case c.ModRevision > rev,
			c.ModRevision <= compacted && len(kept) > 0 && !kept[i],
			c.ModRevision == compacted && c.Deleted():
			return
		}
		key, value = c.record(key[:0], value[:0])
		sum = crc32.Update(crc32.Update(sum, table, key), table, value)
	})
	return sum
}

// HashKV answers as if no compaction had left its own hash.
func (v View) HashKV(rev int64) (hash uint32, compactRev, hashRev int64, err error) {
	switch {
	case rev > 0 && rev < v.Compacted:
		return 0, 0, 0, mvcc.ErrCompacted
	case rev > v.Revision:
		return 0, 0, 0, mvcc.ErrFutureRevision
	case rev == 0:
		rev = v.Revision
	}
	return v.s.hash(rev, v.Compacted, v.s.kept(rev, false)), v.Compacted, rev, nil
}

// CompactionHash is the hash that a compaction leaves.
func (s *Store) CompactionHash(c Compaction) mvcc.CompactionHash {
	return mvcc.CompactionHash{Revision: c.Revision, CompactRevision: c.Before,
		Hash: s.hash(c.Revision, c.Before, s.kept(c.Revision, true))}
}

// QuotaBytes returns the size that counts toward the quota: the versions that etcd would hold, except for deletions
// that compaction has reached.
func (s *Store) QuotaBytes() (n int64) {
	s.table(s.Compacted, func(_ int, c *Change) {
		if !c.Deleted() || c.ModRevision > s.Compacted {
			n += int64(len(c.Key)+len(c.Value)) + 64
		}
	})
	return n
}

// record appends a change's key and value in etcd's database to the given buffers. The key is the revision, with a mark
// for deletions, and the value is a mvccpb.KeyValue. The encoding is handwritten, because the simulator hashes often
// and links no protobuf; a test compares it with the real codec.
func (c *Change) record(key, value []byte) ([]byte, []byte) {
	key = binary.BigEndian.AppendUint64(key, uint64(c.ModRevision))
	key = binary.BigEndian.AppendUint64(append(key, '_'), uint64(c.Sub))
	text := func(tag byte, s []byte) {
		if len(s) > 0 {
			value = append(binary.AppendUvarint(append(value, tag<<3|2), uint64(len(s))), s...)
		}
	}
	number := func(tag byte, x int64) {
		if x != 0 {
			value = binary.AppendUvarint(append(value, tag<<3), uint64(x))
		}
	}
	text(1, c.Key)
	if c.Deleted() {
		return append(key, 't'), value
	}
	number(2, c.CreateRevision)
	number(3, c.ModRevision)
	number(4, c.Version)
	text(5, c.Value)
	number(6, c.Lease)
	return key, value
}
