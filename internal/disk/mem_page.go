package disk

import (
	"bytes"
	"cmp"
	"strings"
)

// page is the content of a page, or of part of a page. It is immutable, so copies of a Mem, durable content and
// unsynced writes can share pages. The zero value is a hole, which reads as zeros.
//
// A page omits the zeros between its head and its tail. Most blocks of a WAL consist of a short batch, padding and a
// trailer, and copying the padding would dominate a simulated disk's cost.
type page struct {
	head, tail string
}

// tailBytes is the length of a page's tail, and the unit in which zeros are omitted.
const tailBytes = 128

var (
	zeros    [pageBytes]byte
	zeroTail = string(zeros[:tailBytes])
)

func isZero(b []byte) bool { return bytes.Equal(b, zeros[:len(b)]) }

// newPage copies b, which has 1 to pageBytes bytes. The result is never a hole.
func newPage(b []byte) page {
	head := headLength(b)
	var memory strings.Builder
	memory.Grow(head + tailLength(b))
	return appendPage(&memory, b, head)
}

// splitPages copies data that is written at off, split at the page boundaries. A piece that holds
// only zeros is a hole. The pieces share one allocation.
func splitPages(data []byte, off int64) []page {
	const hole = -1
	heads, size := make([]int, 0, 64), 0
	for done := 0; done < len(data); {
		_, _, k := inPage(off+int64(done), len(data)-done)
		b, head := data[done:done+k], hole
		if !isZero(b) {
			head = headLength(b)
			size += head + tailLength(b)
		}
		heads, done = append(heads, head), done+k
	}
	var memory strings.Builder
	memory.Grow(size)
	pieces := make([]page, len(heads))
	for i, head := range heads {
		_, _, k := inPage(off, len(data))
		if head != hole {
			pieces[i] = appendPage(&memory, data[:k], head)
		}
		data, off = data[k:], off+int64(k)
	}
	return pieces
}

func tailLength(b []byte) int { return min(len(b), tailBytes) }

// headLength returns how many bytes of b precede the zeros that a page omits.
func headLength(b []byte) int {
	head := len(b) - tailLength(b)
	if head > 0 && b[head-1] != 0 {
		return head
	}
	for _, step := range [...]int{8 * tailBytes, tailBytes} {
		for head >= step && isZero(b[head-step:head]) {
			head -= step
		}
	}
	return head
}

// appendPage copies the head and the tail of b to memory.
func appendPage(memory *strings.Builder, b []byte, head int) page {
	start := memory.Len()
	memory.Write(b[:head])
	memory.Write(b[len(b)-tailLength(b):])
	both := memory.String()[start:]
	return page{head: both[:head], tail: both[head:]}
}

func (p page) hole() bool { return p.tail == "" }

// read fills b with the bytes at offset at. size is the length of the data that p was created from.
func (p page) read(b []byte, at, size int) {
	if at < len(p.head) {
		k := copy(b, p.head[at:])
		b, at = b[k:], at+k
	}
	tail := size - len(p.tail)
	if at < tail {
		k := min(len(b), tail-at)
		clear(b[:k])
		b, at = b[k:], at+k
	}
	if len(b) > 0 {
		copy(b, p.tail[at-tail:])
	}
}

// patched returns a copy of the full page p, with data written at offset at.
func (p page) patched(at int, data []byte) page {
	if at >= len(p.head) && at+len(data) <= pageBytes-tailBytes { // an append
		return page{head: p.head + string(zeros[len(p.head):at]) + string(data), tail: cmp.Or(p.tail, zeroTail)}
	}
	var b [pageBytes]byte
	p.read(b[:], 0, pageBytes)
	copy(b[at:], data)
	return newPage(b[:])
}

// inPage returns the number i of the page that contains off, the offset at within that page, and the number k of bytes
// of [off, off+size) in that page.
func inPage(off int64, size int) (i, at, k int) {
	at = int(off % pageBytes)
	return int(off / pageBytes), at, min(size, pageBytes-at)
}
