package interchange

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// bbolt maps a database into memory and follows its pages without checking
// them: a position outside the file would crash the process, and a loop of
// pages would never end. So all pages that can be reached from the root are
// checked before. Numbers are in the machine's byte order:
//
//	page     id 8 | flags 2 | count 2 | overflow 4 | count × element | keys and values
//	branch   position 4 | key size 4 | page 8
//	leaf     flags 4 | position 4 | key size 4 | value size 4
//	root     magic 4 | version 4 | page size 4 | flags 4 | page 8 | sequence 8 | free list 8 | pages 8 | txid 8 | FNV-1a 8
//	bucket   page 8 | sequence 8; page 0: a leaf page follows in place
//
// A position counts from its element. The overflow is the number of further
// pages that belong to a page. Pages 0 and 1 hold a root each; the one of the
// later transaction is used, or the other if that is damaged.
const (
	headBytes    = 16
	elementBytes = 16
	bucketBytes  = 16
	rootBytes    = 64

	branchPage = 1
	leafPage   = 2
	bucketLeaf = 1

	boltMagic   = 0xED0CDAED
	boltVersion = 2

	pageBytesMin, pageBytesMax = 1 << 10, 16 << 20
	fileBytesMin               = 4 << 10
	// treeDepthMax is far more than the largest database needs.
	treeDepthMax = 64
)

// pages checks the pages of one database.
//
// Invariant: seen marks the pages that were reached, so that none is reached
// twice.
type pages struct {
	file io.ReaderAt
	size int64  // of one page
	end  uint64 // number of pages
	seen []bool
	// attributions is the error of bucketAttributions, which doesn't end the check.
	attributions error
}

// errBadAttributions means that only the pages of bucketAttributions are damaged. The other buckets are safe to read.
var errBadAttributions = errors.New("the times and authors are damaged")

// checkPages checks all pages of a database. Errors wrap ErrBadFile, or are the
// disk's.
func checkPages(file io.ReaderAt, fileBytes int64) error {
	size, err := pageSize(file, fileBytes)
	if err != nil {
		return err
	}
	p := &pages{file: file, size: size}
	root, err := p.root()
	if err != nil {
		return err
	}
	p.end = binary.NativeEndian.Uint64(root[40:])
	if int64(binary.NativeEndian.Uint32(root[8:])) != size || p.end > uint64(fileBytes/size) {
		return badPage(0, "meta page does not match the file")
	}
	p.seen = make([]bool, p.end)
	if err := p.visit(binary.NativeEndian.Uint64(root[16:]), &tree{top: true}); err != nil {
		return err
	}
	return p.attributions
}

func badPage(id uint64, what string) error {
	return fmt.Errorf("%w: page %d: %s", ErrBadFile, id, what)
}

// pageSize finds a root and returns the size of pages that it says. It looks
// for roots where bbolt does, so that both use the same one.
func pageSize(file io.ReaderAt, fileBytes int64) (int64, error) {
	for at := int64(0); fileBytes >= fileBytesMin && at < fileBytes && at <= pageBytesMax; at = max(2*at, pageBytesMin) {
		root, err := readRoot(file, at)
		if err != nil {
			return 0, err
		}
		size := int64(binary.NativeEndian.Uint32(root[8:]))
		switch {
		case !validRoot(root):
			continue
		case size < pageBytesMin || size > pageBytesMax || size&(size-1) != 0 || at > 0 && at != size:
			return 0, badPage(0, "invalid page size")
		}
		return size, nil
	}
	return 0, fmt.Errorf("%w: not a bbolt database", ErrBadFile)
}

func readRoot(file io.ReaderAt, at int64) ([]byte, error) {
	root := make([]byte, rootBytes)
	if _, err := file.ReadAt(root, at+headBytes); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return root, nil
}

func validRoot(root []byte) bool {
	sum := fnv.New64a()
	_, _ = sum.Write(root[:rootBytes-8])
	return binary.NativeEndian.Uint32(root) == boltMagic && binary.NativeEndian.Uint32(root[4:]) == boltVersion &&
		binary.NativeEndian.Uint64(root[rootBytes-8:]) == sum.Sum64()
}

// root returns the root that is in use.
func (p *pages) root() ([]byte, error) {
	first, err := readRoot(p.file, 0)
	if err != nil {
		return nil, err
	}
	second, err := readRoot(p.file, p.size)
	if err != nil {
		return nil, err
	}
	if binary.NativeEndian.Uint64(second[48:]) > binary.NativeEndian.Uint64(first[48:]) {
		first, second = second, first
	}
	for _, root := range [][]byte{first, second} {
		if validRoot(root) {
			return root, nil
		}
	}
	return nil, badPage(0, "no valid meta page")
}

// tree is a page's place in a tree of pages: its keys are at or above low and
// below high (nil: unbounded).
type tree struct {
	top       bool // the tree of buckets
	depth     int
	low, high []byte
}

func (t *tree) holds(key []byte) bool {
	return bytes.Compare(key, t.low) >= 0 && (t.high == nil || bytes.Compare(key, t.high) < 0)
}

// visit checks a page and those below it.
func (p *pages) visit(id uint64, t *tree) error {
	if t.depth > treeDepthMax {
		return badPage(id, "tree is too deep")
	}
	page, err := p.read(id)
	if err != nil {
		return err
	}
	elements, err := elementsOf(id, page)
	if err != nil {
		return err
	}
	flags := binary.NativeEndian.Uint16(page[8:])
	for i, e := range elements {
		if !t.holds(e.key) || i > 0 && bytes.Compare(elements[i-1].key, e.key) >= 0 {
			return badPage(id, "keys out of order")
		}
		if flags == leafPage {
			err = p.leaf(id, e, t)
			if t.top && bytes.Equal(e.key, bucketAttributions) && errors.Is(err, ErrBadFile) {
				p.attributions, err = fmt.Errorf("%w: %w", errBadAttributions, err), nil
			}
		} else {
			below := &tree{top: t.top, depth: t.depth + 1, low: e.key, high: t.high}
			if i+1 < len(elements) {
				below.high = elements[i+1].key
			}
			err = p.visit(e.page, below)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// read reads a page with its overflow; it must not have been read before.
func (p *pages) read(id uint64) ([]byte, error) {
	if id < 2 || id >= p.end {
		return nil, badPage(id, "page ID out of range")
	}
	head := make([]byte, headBytes)
	if _, err := p.file.ReadAt(head, int64(id)*p.size); err != nil {
		return nil, err
	}
	overflow := uint64(binary.NativeEndian.Uint32(head[12:]))
	if binary.NativeEndian.Uint64(head) != id || overflow >= p.end-id {
		return nil, badPage(id, "wrong page ID, or page extends past the end of the file")
	}
	for i := range overflow + 1 {
		if p.seen[id+i] {
			return nil, badPage(id+i, "page is referenced twice")
		}
		p.seen[id+i] = true
	}
	page := make([]byte, int64(overflow+1)*p.size)
	_, err := p.file.ReadAt(page, int64(id)*p.size)
	return page, err
}

// element is a row of a page.
type element struct {
	key, value []byte
	page       uint64 // in a branch: the page below
	bucket     bool   // in a leaf: the value is a bucket
}

// elementsOf reads the rows of a branch or a leaf.
func elementsOf(id uint64, page []byte) ([]element, error) {
	flags, count := binary.NativeEndian.Uint16(page[8:]), int(binary.NativeEndian.Uint16(page[10:]))
	if flags != leafPage && (flags != branchPage || count == 0) || headBytes+count*elementBytes > len(page) {
		return nil, badPage(id, "not a branch or leaf page, or too many elements")
	}
	elements := make([]element, count)
	for i := range elements {
		at := headBytes + i*elementBytes
		word := func(n int) uint64 { return uint64(binary.NativeEndian.Uint32(page[at+4*n:])) }
		position, key, value := word(0), word(1), uint64(0)
		if flags == leafPage {
			position, key, value = word(1), word(2), word(3)
			elements[i].bucket = word(0)&bucketLeaf != 0
		} else {
			elements[i].page = binary.NativeEndian.Uint64(page[at+8:])
		}
		from := uint64(at) + position
		if from+key+value > uint64(len(page)) {
			return nil, badPage(id, "element extends past the end of the page")
		}
		elements[i].key, elements[i].value = page[from:from+key], page[from+key:from+key+value]
	}
	return elements, nil
}

// leaf checks a row of a leaf. In the tree of buckets the row may be a bucket;
// within a bucket it must not be.
func (p *pages) leaf(id uint64, e element, t *tree) error {
	switch {
	case !e.bucket:
		return nil
	case !t.top || len(e.value) < bucketBytes:
		return badPage(id, "invalid bucket")
	}
	if root := binary.NativeEndian.Uint64(e.value); root != 0 {
		return p.visit(root, &tree{})
	}
	inside := e.value[bucketBytes:]
	if len(inside) < headBytes || binary.NativeEndian.Uint16(inside[8:]) != leafPage {
		return badPage(id, "invalid inline bucket")
	}
	elements, err := elementsOf(id, inside)
	if err != nil {
		return err
	}
	for i, inner := range elements {
		if inner.bucket || i > 0 && bytes.Compare(elements[i-1].key, inner.key) >= 0 {
			return badPage(id, "keys out of order in an inline bucket")
		}
	}
	return nil
}
