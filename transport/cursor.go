package transport

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfast-db/holdfast/raft"
)

// cursor reads encoded values from the front of a payload. It records the first error in err, and all
// later reads return zero values. A decoder can therefore read its fields in order and check err once,
// at the end. But the decoder must check err before it uses a value to size an allocation.
type cursor struct {
	rest []byte
	err  error
}

// fail records an error, unless an earlier one is recorded, and discards the remaining input.
func (c *cursor) fail(format string, args ...any) {
	if c.err == nil {
		c.err = fmt.Errorf("%w: "+format, append([]any{ErrMalformed}, args...)...)
	}
	c.rest = nil
}

// bytes consumes the next n bytes, and returns nil if n is 0. The result aliases the payload. The
// string argument names the field in error messages.
func (c *cursor) bytes(n int, what string) []byte {
	if c.err != nil || n == 0 {
		return nil
	}
	if n < 0 || n > len(c.rest) {
		c.fail("%s: need %d bytes, have %d", what, n, len(c.rest))
		return nil
	}
	b := c.rest[:n:n]
	c.rest = c.rest[n:]
	return b
}

func (c *cursor) u8(what string) uint8 {
	if b := c.bytes(1, what); b != nil {
		return b[0]
	}
	return 0
}

func (c *cursor) u16(what string) uint16 {
	if b := c.bytes(2, what); b != nil {
		return binary.LittleEndian.Uint16(b)
	}
	return 0
}

func (c *cursor) u32(what string) uint32 {
	if b := c.bytes(4, what); b != nil {
		return binary.LittleEndian.Uint32(b)
	}
	return 0
}

func (c *cursor) u64(what string) uint64 {
	if len(c.rest) < 8 { // always true after an error, because fail clears rest
		c.bytes(8, what)
		return 0
	}
	v := binary.LittleEndian.Uint64(c.rest)
	c.rest = c.rest[8:]
	return v
}

func (c *cursor) entryID(what string) raft.EntryID {
	return raft.EntryID{Term: raft.Term(c.u64(what)), Index: raft.Index(c.u64(what))}
}
