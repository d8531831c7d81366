package grpcclient

import (
	"encoding/binary"
	"errors"
	"fmt"

	"golang.org/x/net/http2"
)

// Stream is a call whose client may send several messages. The Conn's mutex guards its fields.
type Stream struct {
	conn     *Conn
	receiver Receiver
	method   string
	id       uint32 // 0 while it waits for a free stream
	window   int64  // bytes of data that the server still takes
	pending  []byte // data of which the first bytes were sent
	sent     int    // bytes of it
	last     bool   // nothing follows the pending data
	blocked  bool   // it stands in the connection's list

	// Only the reading goroutine uses these.
	partial  []byte // of a message whose end hasn't arrived
	received int64  // bytes since the server was last allowed more
}

// prefixBytes stand before each message: a flag for compression, and its length (gRPC over HTTP/2, Length-Prefixed-Message).
const prefixBytes = 5

// Call starts a call with one message, and returns before it is sent: see Flush. The message may be changed afterwards.
// An error means that the connection takes no more calls; the receiver hears nothing then.
func (c *Conn) Call(method string, message []byte, r Receiver) error {
	_, err := c.start(method, message, true, r)
	return err
}

// Open starts a call to which messages are sent one by one.
func (c *Conn) Open(method string, r Receiver) (*Stream, error) {
	return c.start(method, nil, false, r)
}

func (c *Conn) start(method string, message []byte, last bool, r Receiver) (*Stream, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended == nil && c.nextID > streamIDMax {
		c.ended = errors.New("the connection has run out of stream IDs")
	}
	if c.ended != nil {
		return nil, c.ended
	}
	s := c.fresh()
	s.receiver, s.method, s.last = r, method, last
	if last {
		s.appendMessage(message)
	}
	if len(c.waiting) > 0 || uint32(len(c.streams)) >= c.limit {
		c.waiting = append(c.waiting, s)
		return s, nil
	}
	return s, c.begin(s)
}

// streamsKept is the number of ended unary calls that are kept for reuse.
const streamsKept = 1024

func (c *Conn) fresh() *Stream {
	if n := len(c.free); n > 0 {
		s := c.free[n-1]
		c.free = c.free[:n-1]
		return s
	}
	return &Stream{conn: c}
}

// retire keeps an ended call for the next one, if its caller has no pointer to it and it stands in no list.
func (c *Conn) retire(s *Stream) {
	if s.last && !s.blocked && len(c.free) < streamsKept {
		*s = Stream{conn: c, pending: s.pending[:0], partial: s.partial[:0]}
		c.free = append(c.free, s)
	}
}

// begin sends a stream's headers, and its data as far as the windows allow.
func (c *Conn) begin(s *Stream) error {
	s.id, s.window = c.nextID, c.ofStream
	c.nextID += 2
	c.streams[s.id] = s
	err := c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: s.id, BlockFragment: c.requests.block(s.method), EndHeaders: true})
	if err != nil {
		return err
	}
	return c.push(s)
}

// Send sends a message, as soon as Flush is called and the server takes it.
func (s *Stream) Send(message []byte) error {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.done:
		return c.ended
	default:
	}
	s.appendMessage(message)
	if s.id == 0 {
		return nil
	}
	return c.push(s)
}

// Cancel ends an open call, and reports the cancellation to its receiver.
func (s *Stream) Cancel() { s.conn.cancel(s, errCancelled) }

var errCancelled = errors.New("the client cancelled the call")

func (s *Stream) appendMessage(message []byte) {
	s.pending = append(s.pending, 0)
	s.pending = binary.BigEndian.AppendUint32(s.pending, uint32(len(message)))
	s.pending = append(s.pending, message...)
}

// push sends a stream's pending bytes, as far as the windows allow, and marks the stream as blocked if bytes remain.
func (c *Conn) push(s *Stream) error {
	for s.sent < len(s.pending) {
		n := min(int64(len(s.pending)-s.sent), int64(c.frameMax), s.window, c.window)
		if n <= 0 {
			if !s.blocked {
				s.blocked = true
				c.blocked = append(c.blocked, s)
			}
			return nil
		}
		end := s.sent + int(n)
		if err := c.framer.WriteData(s.id, s.last && end == len(s.pending), s.pending[s.sent:end]); err != nil {
			return err
		}
		s.window -= n
		c.window -= n
		s.sent = end
	}
	s.pending, s.sent = s.pending[:0], 0
	return nil
}

// resume continues the streams that have waited for a window.
func (c *Conn) resume() error {
	blocked := c.blocked
	c.blocked = nil
	for i, s := range blocked {
		if c.window <= 0 {
			c.blocked = append(c.blocked, blocked[i:]...)
			return nil
		}
		s.blocked = false
		if c.streams[s.id] != s {
			continue // it has ended
		}
		if err := c.push(s); err != nil {
			return err
		}
	}
	return nil
}

// admit begins waiting calls for which there is a free stream now.
func (c *Conn) admit() error {
	for len(c.waiting) > 0 && uint32(len(c.streams)) < c.limit && c.ended == nil {
		s := c.waiting[0]
		c.waiting = c.waiting[1:]
		if err := c.begin(s); err != nil {
			return err
		}
	}
	return nil
}

// messages gives the receiver each whole message of the data.
func (s *Stream) messages(data []byte) error {
	if len(s.partial) > 0 {
		s.partial = append(s.partial, data...)
		data = s.partial
	}
	before := len(data)
	for len(data) >= prefixBytes {
		length := int(binary.BigEndian.Uint32(data[1:]))
		if data[0] != 0 {
			return errors.New("unexpected compressed response")
		}
		if length > messageMax {
			return fmt.Errorf("response of %d bytes is too large", length)
		}
		if len(data) < prefixBytes+length {
			break
		}
		s.receiver.Message(data[prefixBytes : prefixBytes+length])
		data = data[prefixBytes+length:]
	}
	if len(data) < before || len(s.partial) == 0 { // else it is there: a long message comes in thousands of pieces
		s.partial = append(s.partial[:0], data...)
	}
	return nil
}

// messageMax is more than any server of etcd's API sends in one message.
const messageMax = 1 << 30
