package state

import (
	"encoding/binary"
	"fmt"
)

// All encodings of this package consist of five primitives:
//
//	byte      one byte
//	fixed64   8 bytes, little endian        ids, which are random
//	uvarint   LEB128, shortest form only    counts, terms, sequence numbers
//	varint    zigzag, then uvarint          signed numbers: revisions, TTLs
//	bytes     uvarint length, then bytes    keys, values, names
//
// Only the shortest varint is accepted, so that a value has one encoding and
// encode(decode(b)) == b, which the fuzz targets check.

func appendBytes[T []byte | string](dst []byte, b T) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(b)))
	return append(dst, b...)
}

func appendStrings(dst []byte, list []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, s := range list {
		dst = appendBytes(dst, s)
	}
	return dst
}

func appendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reader decodes primitives from the start of b. After the first error, all reads return zero values,
// so a decoder needs to check err only once, at the end. Returned slices alias b.
type reader struct {
	b   []byte
	err error
}

func (r *reader) fail(what string) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s, %d bytes from the end", ErrMalformed, what, len(r.b))
	}
	r.b = nil
}

func (r *reader) unknown(what string, value uint64) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s %d", ErrUnknownFormat, what, value)
	}
	r.b = nil
}

func (r *reader) byte() byte {
	if len(r.b) == 0 {
		r.fail("unexpected end of data")
		return 0
	}
	v := r.b[0]
	r.b = r.b[1:]
	return v
}

func (r *reader) bool() bool {
	v := r.byte()
	if v > 1 {
		r.fail("boolean out of range")
	}
	return v == 1
}

// flags reads a byte of bit flags. It fails with ErrUnknownFormat if a bit outside the given mask is set.
func (r *reader) flags(known byte) byte {
	v := r.byte()
	if v&^known != 0 {
		r.unknown("flags", uint64(v))
		return 0
	}
	return v
}

// enum reads a one-byte enumeration value. It fails with ErrUnknownFormat if the value exceeds max. The first
// argument names the field in the error message.
func (r *reader) enum(what string, max byte) byte {
	v := r.byte()
	if v > max {
		r.unknown(what, uint64(v))
		return 0
	}
	return v
}

func (r *reader) fixed64() uint64 {
	if len(r.b) < 8 {
		r.fail("truncated fixed64")
		return 0
	}
	v := binary.LittleEndian.Uint64(r.b)
	r.b = r.b[8:]
	return v
}

func (r *reader) uvarint() uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 { // fast path for the common one-byte case
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	return r.longUvarint()
}

func (r *reader) longUvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 || n > 1 && r.b[n-1] == 0 {
		r.fail("bad varint")
		return 0
	}
	r.b = r.b[n:]
	return v
}

func (r *reader) varint() int64 {
	u := r.uvarint()
	return int64(u>>1) ^ -int64(u&1)
}

// count reads the length of a list whose elements take at least sizeMin bytes each. It fails if the
// remaining input is too short for that many elements, so that corrupt input can't cause a large
// allocation.
func (r *reader) count(sizeMin int) int {
	n := r.uvarint()
	if n > uint64(len(r.b)/sizeMin) {
		r.fail("count exceeds the remaining data")
		return 0
	}
	return int(n)
}

// bytes reads a length-prefixed byte string, and returns nil if the string is empty. The result points into the
// input. Its capacity equals its length, so that appending to it can't overwrite the input.
func (r *reader) bytes() []byte {
	n := r.count(1)
	if n == 0 {
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

func (r *reader) string() string { return string(r.bytes()) }

func (r *reader) strings() []string {
	n := r.count(1)
	if n == 0 {
		return nil
	}
	list := make([]string, 0, n)
	for range n {
		list = append(list, r.string())
	}
	return list
}

// close finishes decoding, and returns the first error. Unread input counts as an error.
func (r *reader) close() error {
	if r.err == nil && len(r.b) > 0 {
		r.fail("trailing bytes")
	}
	return r.err
}
