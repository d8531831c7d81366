package grpcclient

import (
	"errors"
	"fmt"
	"io"
	"net"

	"golang.org/x/net/http2"
)

var errNoStatus = errors.New("the server closed the call without a status")

// read dispatches each incoming frame until the connection ends.
func (c *Conn) read() {
	for {
		if c.in.Buffered() == 0 {
			c.sendNow() // what the last replies led to goes out together
		}
		frame, err := c.frames.ReadFrame()
		if err == nil {
			err = c.take(frame)
		}
		if err != nil {
			c.fail(c.explain(err))
			return
		}
	}
}

// explain turns an error of the connection's reader into an error for the user.
func (c *Conn) explain(err error) error {
	var connection http2.ConnectionError
	var socket *net.OpError
	switch {
	case errors.As(err, &socket):
		err = socket.Err // without this side's port, so that equal errors have equal texts
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("connection lost: the server closed it")
	case errors.As(err, &connection), errors.Is(err, http2.ErrFrameTooLarge):
		return fmt.Errorf("HTTP/2 protocol error from the server: %w", err)
	}
	return fmt.Errorf("connection lost: %w", err)
}

func (c *Conn) take(frame http2.Frame) error {
	switch f := frame.(type) {
	case *http2.DataFrame:
		return c.data(f)
	case *http2.HeadersFrame:
		return c.headers(f)
	case *http2.SettingsFrame:
		return c.settings(f)
	case *http2.WindowUpdateFrame:
		return c.moreWindow(f)
	case *http2.PingFrame:
		if f.IsAck() {
			return nil
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.framer.WritePing(true, f.Data)
	case *http2.RSTStreamFrame:
		c.end(f.StreamID, fmt.Errorf("the server reset the call: %v", f.ErrCode))
	case *http2.GoAwayFrame:
		c.goAway(f)
	}
	return nil // a frame that says nothing to a client
}

func (c *Conn) stream(id uint32) *Stream {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.streams[id]
}

// data delivers the messages of a DATA frame, and replenishes the flow-control windows.
func (c *Conn) data(f *http2.DataFrame) error {
	size := int64(f.Length) // with its padding
	if c.received += size; c.received > receiveWindow/2 {
		if err := c.allow(0, c.received); err != nil {
			return err
		}
		c.received = 0
	}
	s := c.stream(f.StreamID)
	if s == nil {
		return nil // it has ended
	}
	if r, ok := s.receiver.(PieceReceiver); ok {
		r.Piece(f.Data())
	} else if err := s.messages(f.Data()); err != nil {
		c.cancel(s, err)
		return nil
	}
	if f.StreamEnded() {
		c.end(s.id, errNoStatus)
		return nil
	}
	if s.received += size; s.received > receiveWindow/2 {
		size, s.received = s.received, 0
		return c.allow(s.id, size)
	}
	return nil
}

func (c *Conn) allow(stream uint32, bytes int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.framer.WriteWindowUpdate(stream, uint32(bytes))
}

// headers reads a reply's first or last headers. Those of ended calls are read as well: they change the table.
func (c *Conn) headers(f *http2.HeadersFrame) error {
	id, last := f.StreamID, f.StreamEnded()
	c.heard = headers{}
	if _, err := c.replies.Write(f.HeaderBlockFragment()); err != nil {
		return err
	}
	for whole := f.HeadersEnded(); !whole; {
		next, err := c.frames.ReadFrame() // the framer lets nothing but the continuation follow
		if err != nil {
			return err
		}
		more := next.(*http2.ContinuationFrame)
		if _, err := c.replies.Write(more.HeaderBlockFragment()); err != nil {
			return err
		}
		whole = more.HeadersEnded()
	}
	if err := c.replies.Close(); err != nil {
		return err
	}
	if last {
		c.end(id, c.heard.err())
	} else if s := c.stream(id); s != nil && c.heard.refuses() {
		c.cancel(s, c.heard.err())
	}
	return nil
}

func (c *Conn) settings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := f.ForeachSetting(func(s http2.Setting) error {
		switch s.ID {
		case http2.SettingInitialWindowSize:
			more := int64(s.Val) - c.ofStream
			c.ofStream = int64(s.Val)
			for _, stream := range c.streams {
				stream.window += more
			}
		case http2.SettingMaxFrameSize:
			c.frameMax = int(s.Val)
		case http2.SettingMaxConcurrentStreams:
			c.limit = s.Val
		case http2.SettingHeaderTableSize:
			c.requests.resize(s.Val)
		}
		return s.Valid()
	})
	return errors.Join(err, c.framer.WriteSettingsAck(), c.resume(), c.admit())
}

func (c *Conn) moreWindow(f *http2.WindowUpdateFrame) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if f.StreamID == 0 {
		c.window += int64(f.Increment)
	} else if s := c.streams[f.StreamID]; s != nil {
		s.window += int64(f.Increment)
	}
	return c.resume()
}

// end reports a call's end to its receiver, and starts a waiting call in its place.
func (c *Conn) end(id uint32, outcome error) {
	c.mu.Lock()
	s := c.streams[id]
	delete(c.streams, id)
	if len(c.waiting) > 0 {
		if err := c.admit(); err != nil {
			panic(err) // only a frame that is too large fails, and none of ours is
		}
	}
	last := c.ended != nil && len(c.streams) == 0 // after a GOAWAY
	var receiver Receiver
	if s != nil {
		receiver = s.receiver
		c.retire(s)
	}
	c.mu.Unlock()
	if receiver != nil {
		receiver.End(outcome)
	}
	if last {
		c.fail(c.Err())
	}
}

// cancel ends a call on both sides.
func (c *Conn) cancel(s *Stream, reason error) {
	c.mu.Lock()
	err := c.framer.WriteRSTStream(s.id, http2.ErrCodeCancel)
	c.mu.Unlock()
	c.end(s.id, errors.Join(reason, err))
}

// goAway: the server answers the calls up to a number, and no further ones.
func (c *Conn) goAway(f *http2.GoAwayFrame) {
	reason := fmt.Errorf("the server is closing the connection (GOAWAY, %v)", f.ErrCode)
	if text := f.DebugData(); len(text) > 0 {
		reason = fmt.Errorf("the server is closing the connection (GOAWAY, %v: %q)", f.ErrCode, text)
	}
	c.mu.Lock()
	if c.ended == nil {
		c.ended = reason
	}
	refused := c.waiting
	c.waiting = nil
	for id, s := range c.streams {
		if id > f.LastStreamID {
			refused = append(refused, s)
			delete(c.streams, id)
		}
	}
	empty := len(c.streams) == 0
	c.mu.Unlock()
	for _, s := range refused {
		s.receiver.End(reason)
	}
	if empty {
		c.fail(reason)
	}
}
