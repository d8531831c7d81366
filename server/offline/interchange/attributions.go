package interchange

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"github.com/cespare/xxhash/v2"
	"go.etcd.io/bbolt"

	"github.com/holdfast-db/holdfast/mvcc"
)

// The bucket "timesAndAuthors" has the times and authors of the rows of the bucket "key". A database without such
// data has no such bucket. Every value ends with the CRC-32 of its other bytes.
//
//	revision of a block's last row, 17 bytes → entries
//	0xff "timedSince"                        → revision, 8 bytes │ time, 8 bytes │ the database's revision, 8 bytes
//
//	entry    │ xxHash of the row's key and value, 8 bytes │ time, varint │ author, uvarint │ new author │
//	author   │ lease, varint │ length, uvarint │ user │
//
// A time is the difference from the block's previous entry, in milliseconds. Authors are numbered within a block, from 0, and
// only the first entry with a number is followed by that author.
//
// etcd preserves the bucket while it adds and removes rows, and other tools can reuse a revision. An entry therefore names
// its row by a hash, and a row that Holdfast didn't write stays unknown.

// blockEntries limits a block, and so the memory of a reader or a writer.
const blockEntries = 4096

// author is an attribution without its time.
type author struct {
	user  string
	lease int64
}

func hashRow(key, value []byte) uint64 {
	var h xxhash.Digest
	h.Reset()
	_, _ = h.Write(key) // a Digest doesn't fail
	_, _ = h.Write(value)
	return h.Sum64()
}

func appendChecksum(b []byte) []byte { return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)) }

// cutChecksum returns a value without its checksum, and whether the checksum is right.
func cutChecksum(b []byte) (rest []byte, ok bool) {
	n := len(b) - crc32.Size
	if n < 0 {
		return nil, false
	}
	return b[:n], binary.BigEndian.Uint32(b[n:]) == crc32.ChecksumIEEE(b[:n])
}

// attributionWriter fills the bucket while the rows of the bucket "key" pass. The sizes of its output don't depend on the
// rows' bytes, so a tree that is counted needs none.
type attributionWriter struct {
	tree    treeWriter
	block   []byte
	entries int
	last    [revisionBytes]byte // of the last entry
	time    int64               // of the last entry
	authors map[author]uint64
}

func (w *attributionWriter) add(key, value []byte, a mvcc.Attribution) error {
	if a == (mvcc.Attribution{}) {
		return nil
	}
	if w.entries == 0 {
		w.block, w.time, w.authors = w.block[:0], 0, map[author]uint64{}
	}
	by := author{a.User, a.Lease}
	number, known := w.authors[by]
	if !known {
		number = uint64(len(w.authors))
		w.authors[by] = number
	}
	w.block = binary.BigEndian.AppendUint64(w.block, hashRow(key, value))
	w.block = binary.AppendUvarint(binary.AppendVarint(w.block, a.Time-w.time), number)
	if !known {
		w.block = binary.AppendUvarint(binary.AppendVarint(w.block, by.lease), uint64(len(by.user)))
		w.block = append(w.block, by.user...)
	}
	copy(w.last[:], key)
	w.time = a.Time
	if w.entries++; w.entries < blockEntries {
		return nil
	}
	return w.flush()
}

func (w *attributionWriter) flush() error {
	if w.entries == 0 {
		return nil
	}
	w.entries = 0
	return w.put(w.last[:], w.block)
}

func (w *attributionWriter) put(key, value []byte) error {
	if w.tree.counts {
		return w.tree.count(len(key), len(value)+crc32.Size)
	}
	return w.tree.put(0, key, appendChecksum(value))
}

// end returns the bucket's value in the tree of buckets, or nil if the database needs no such bucket.
func (w *attributionWriter) end(since mvcc.TimeMark, revision int64) ([]byte, error) {
	err := w.flush()
	if err == nil && since != (mvcc.TimeMark{}) {
		value, _ := binary.Append(nil, binary.BigEndian, []int64{since.Revision, since.Time, revision}) // the type has a fixed size
		err = w.put(nameTimedSince, value)
	}
	if err != nil || len(w.tree.levels) == 0 {
		return nil, err
	}
	return w.tree.bucket()
}

// attributionReader finds the attributions of rows. It is fast for rows in ascending order.
type attributionReader struct {
	bucket *bbolt.Bucket // nil if it is missing, or has damaged pages
	// block has the entries for the revisions from first to last, by their rows' hashes. last is nil after the last block.
	block       map[uint64]mvcc.Attribution
	first, last []byte
	damaged     bool // a part of the bucket was unreadable
}

func (r *attributionReader) find(key, value []byte) mvcc.Attribution {
	if r.bucket == nil {
		return mvcc.Attribution{}
	}
	revision := key[:revisionBytes]
	if r.first == nil || bytes.Compare(revision, r.first) < 0 || r.last != nil && bytes.Compare(revision, r.last) > 0 {
		r.seek(revision)
	}
	return r.block[hashRow(key, value)]
}

func (r *attributionReader) seek(revision []byte) {
	last, entries := r.bucket.Cursor().Seek(revision)
	r.first, r.last, r.block = revision, last, nil
	if last != nil && !bytes.Equal(last, nameTimedSince) {
		r.block = decodeBlock(entries)
		r.damaged = r.damaged || r.block == nil
	}
}

// decodeBlock returns nil if the block is damaged.
func decodeBlock(value []byte) map[uint64]mvcc.Attribution {
	b, ok := cutChecksum(value)
	if !ok {
		return nil
	}
	block, in := map[uint64]mvcc.Attribution{}, bytes.NewBuffer(b)
	var authors []author
	for time := int64(0); in.Len() > 0; {
		hash := in.Next(8)
		later, badTime := binary.ReadVarint(in)
		number, badNumber := binary.ReadUvarint(in)
		if number == uint64(len(authors)) {
			lease, badLease := binary.ReadVarint(in)
			length, badLength := binary.ReadUvarint(in)
			if badLease != nil || badLength != nil || length > uint64(in.Len()) {
				return nil
			}
			authors = append(authors, author{string(in.Next(int(length))), lease})
		}
		if badTime != nil || badNumber != nil || number >= uint64(len(authors)) || len(block) == blockEntries {
			return nil
		}
		time += later
		a := mvcc.Attribution{Time: time, User: authors[number].user, Lease: authors[number].lease}
		if !a.Valid() {
			return nil
		}
		block[binary.BigEndian.Uint64(hash)] = a
	}
	return block
}

// timedSince returns the mark from which every revision has a time. The mark is zero unless the database still has the
// revision at which Holdfast wrote it, because the times of another program's revisions are unknown.
func (r *attributionReader) timedSince(revision int64) mvcc.TimeMark {
	if r.bucket == nil || r.bucket.Get(nameTimedSince) == nil {
		return mvcc.TimeMark{}
	}
	var n [3]int64
	b, ok := cutChecksum(r.bucket.Get(nameTimedSince))
	if _, err := binary.Decode(b, binary.BigEndian, n[:]); !ok || err != nil || n[0] < 1 || n[0] > n[2] || n[1] < 0 || n[1] > mvcc.TimeMax {
		r.damaged = true
		return mvcc.TimeMark{}
	}
	if n[2] != revision {
		return mvcc.TimeMark{}
	}
	return mvcc.TimeMark{Revision: n[0], Time: n[1]}
}
