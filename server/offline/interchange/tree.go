package interchange

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/fnv"

	"go.etcd.io/bbolt"
)

// pageBytes is the size of the pages that are written; bbolt reads it from the file.
const pageBytes = 4 << 10

const (
	metaPage     = 4
	freeListPage = 0x10
)

// pageWriter numbers pages and hands them on in that order, in blocks.
type pageWriter struct {
	next  uint64 // id of the next page
	block []byte // pages that weren't handed on yet
	emit  func(block []byte) error
}

const blockBytes = 64 << 10

// add adds a page with its overflow: count elements, and the keys and values that follow them.
func (w *pageWriter) add(flags uint16, count int, elements, data []byte) (id uint64, err error) {
	id = w.next
	from := len(w.block)
	w.block = appendPage(w.block, id, flags, count, elements, data)
	pages := (len(w.block) - from + pageBytes - 1) / pageBytes
	w.block = append(w.block, make([]byte, from+pages*pageBytes-len(w.block))...)
	w.next += uint64(pages)
	if len(w.block) < blockBytes {
		return id, nil
	}
	return id, w.flush()
}

// skip leaves out a page of so many bytes, with its head.
func (w *pageWriter) skip(bytes int) (id uint64) {
	id = w.next
	w.next += uint64((bytes + pageBytes - 1) / pageBytes)
	return id
}

func (w *pageWriter) flush() error {
	block := w.block
	w.block = w.block[:0]
	return w.emit(block)
}

func appendPage(b []byte, id uint64, flags uint16, count int, elements, data []byte) []byte {
	overflow := (headBytes + len(elements) + len(data) - 1) / pageBytes
	b = binary.NativeEndian.AppendUint64(b, id)
	b = binary.NativeEndian.AppendUint16(b, flags)
	b = binary.NativeEndian.AppendUint16(b, uint16(count))
	b = binary.NativeEndian.AppendUint32(b, uint32(overflow))
	return append(append(b, elements...), data...)
}

// appendRoot makes a root for the database with that tree of buckets and number of pages.
func appendRoot(b []byte, tree, freeList, pages, tx uint64) []byte {
	root := len(b)
	for _, word := range []uint32{boltMagic, boltVersion, pageBytes, 0} {
		b = binary.NativeEndian.AppendUint32(b, word)
	}
	for _, word := range []uint64{tree, 0, freeList, pages, tx} {
		b = binary.NativeEndian.AppendUint64(b, word)
	}
	sum := fnv.New64a()
	_, _ = sum.Write(b[root:])
	return binary.NativeEndian.AppendUint64(b, sum.Sum64())
}

// treeWriter makes a tree of pages from rows that come in the order of their keys. It writes a page as soon as it is
// full, and so holds one page for each level of the tree.
//
// A tree may also be counted: it takes the sizes of keys and values alone, and leaves out as many pages as it would write.
type treeWriter struct {
	to     *pageWriter
	counts bool
	levels []level // leaves, then the branches above them
	last   []byte  // key

	elements []byte // of a page that is being written
}

// level has the rows whose page isn't written yet.
type level struct {
	rows      []row
	dataBytes int
	data      []byte // keys and values; nothing if the tree is counted
}

type row struct {
	key, value int    // sizes
	flags      uint32 // in a leaf
	page       uint64 // in a branch: the page below
}

func (l *level) bytes() int { return headBytes + len(l.rows)*elementBytes + l.dataBytes }

func (l *level) add(r row, key, value []byte) {
	l.rows = append(l.rows, r)
	l.dataBytes += r.key + r.value
	l.data = append(append(l.data, key...), value...)
}

// put adds a row of a leaf. What bbolt would refuse is refused.
func (w *treeWriter) put(flags uint32, key, value []byte) error {
	switch {
	case len(key) == 0 || len(key) > bbolt.MaxKeySize || len(value) > bbolt.MaxValueSize:
		return fmt.Errorf("a %d-byte key with a %d-byte value cannot be stored in the database", len(key), len(value))
	case len(w.last) > 0 && bytes.Compare(key, w.last) <= 0:
		return fmt.Errorf("row %q is out of order after %q", key, w.last)
	}
	w.last = append(w.last[:0], key...)
	return w.add(row{flags: flags, key: len(key), value: len(value)}, key, value)
}

// count is put for a tree that is counted.
func (w *treeWriter) count(keyBytes, valueBytes int) error {
	return w.add(row{key: keyBytes, value: valueBytes}, nil, nil)
}

func (w *treeWriter) add(r row, key, value []byte) error {
	if len(w.levels) == 0 {
		w.levels = make([]level, 1, 8)
	}
	leaf := &w.levels[0]
	pages := (leaf.bytes() + pageBytes - 1) / pageBytes
	if len(leaf.rows) > 0 && leaf.bytes()+elementBytes+r.key+r.value > pages*pageBytes {
		if err := w.write(0, len(leaf.rows)); err != nil {
			return err
		}
	}
	w.levels[0].add(r, key, value)
	return nil
}

// write writes a page with the first rows of a level, and adds it to the level above. A branch keeps at least
// two rows for its next page, since bbolt can't delete from a branch that has one.
func (w *treeWriter) write(at, count int) error {
	l := &w.levels[at]
	first := row{key: l.rows[0].key}
	var key []byte
	if !w.counts {
		key = append(key, l.data[:first.key]...)
	}
	id, err := w.page(at, count)
	if err != nil {
		return err
	}
	if at+1 == len(w.levels) {
		w.levels = append(w.levels, level{})
	}
	above := &w.levels[at+1]
	if n := len(above.rows); n >= 4 && above.bytes()+elementBytes+first.key > pageBytes {
		if err := w.write(at+1, n-2); err != nil {
			return err
		}
	}
	first.page = id
	w.levels[at+1].add(first, key, nil)
	return nil
}

// page writes the first rows of a level.
func (w *treeWriter) page(at, count int) (id uint64, err error) {
	l := &w.levels[at]
	dataBytes := 0
	for _, r := range l.rows[:count] {
		dataBytes += r.key + r.value
	}
	if w.counts {
		id = w.to.skip(headBytes + count*elementBytes + dataBytes)
	} else {
		flags := uint16(leafPage)
		if at > 0 {
			flags = branchPage
		}
		w.elements = l.appendElements(w.elements[:0], at, count)
		id, err = w.to.add(flags, count, w.elements, l.data[:dataBytes])
		l.data = l.data[:copy(l.data, l.data[dataBytes:])]
	}
	l.rows = l.rows[:copy(l.rows, l.rows[count:])]
	l.dataBytes -= dataBytes
	return id, err
}

// appendElements encodes the elements of a page with the first rows of a level.
func (l *level) appendElements(b []byte, at, count int) []byte {
	position := uint32(count * elementBytes)
	for _, r := range l.rows[:count] {
		if at == 0 {
			b = binary.NativeEndian.AppendUint32(b, r.flags)
			b = binary.NativeEndian.AppendUint32(b, position)
			b = binary.NativeEndian.AppendUint32(b, uint32(r.key))
			b = binary.NativeEndian.AppendUint32(b, uint32(r.value))
		} else {
			b = binary.NativeEndian.AppendUint32(b, position)
			b = binary.NativeEndian.AppendUint32(b, uint32(r.key))
			b = binary.NativeEndian.AppendUint64(b, r.page)
		}
		position += uint32(r.key+r.value) - elementBytes
	}
	return b
}

// end writes the remaining rows, and returns the root page.
func (w *treeWriter) end() (top uint64, err error) {
	if len(w.levels) == 0 {
		w.levels = make([]level, 1)
	}
	for at := 0; ; at++ {
		if at+1 == len(w.levels) {
			return w.page(at, len(w.levels[at].rows))
		}
		if err := w.write(at, len(w.levels[at].rows)); err != nil {
			return 0, err
		}
	}
}

// bucket ends a tree that is a bucket, and returns the bucket's value in the tree of buckets. As bbolt does it, a
// small one is in that value itself.
func (w *treeWriter) bucket() ([]byte, error) {
	if len(w.levels) == 0 {
		w.levels = make([]level, 1)
	}
	if l := &w.levels[0]; len(w.levels) == 1 && l.bytes() <= pageBytes/4 {
		if w.counts {
			return make([]byte, bucketBytes+l.bytes()), nil
		}
		return appendPage(make([]byte, bucketBytes), 0, leafPage, len(l.rows), l.appendElements(nil, 0, len(l.rows)), l.data), nil
	}
	top, err := w.end()
	return binary.NativeEndian.AppendUint64(binary.NativeEndian.AppendUint64(nil, top), 0), err
}
