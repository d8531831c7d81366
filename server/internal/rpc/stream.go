package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/mem"
)

// stream is an HTTP/2 stream: one request and its response (RFC 9113 §5, §8.1). It implements flow control, and its
// request interprets the data as a gRPC call (call.go) or a plain HTTP request (web.go). conn.mu guards the fields.
//
// Invariants:
//  1. The stream is in conn.streams until both sides have ended it, or either has reset it.
//  2. queue holds queued unsent bytes, which start at offset sent of its first buffer.
type stream struct {
	conn    *conn
	id      uint32
	ctx     context.Context // ends when the client cancels the stream, or at its deadline
	cancel  context.CancelFunc
	request request

	// Receiving.
	recvWindow int32
	length     int64 // remaining bytes of content-length; negative if the header is absent
	ended      bool  // the client has sent END_STREAM

	// Sending.
	sendWindow int64 // may be negative (§6.9.2)
	queue      []mem.Buffer
	sent       int
	queued     int
	waits      bool          // the stream is in sender.waiting
	less       chan struct{} // closed when queued drops to queuedMax; nil unless the handler is blocked
	finished   bool          // nothing more will be queued
	stalledAt  time.Time     // when a sweep first saw queued data; reset to zero by any progress
	owed       int           // the unsent part of the data that was queued at owedSince
	owedSince  time.Time
	trailer    []hpack.HeaderField

	handling  bool // a handler or direct call is in progress
	direct    bool // the call is direct, and has no goroutine (direct_call.go)
	abandoned bool // the stream was aborted while handling was set
	closed    bool
	timedOut  bool // closed at the deadline; ctx is left to end with DeadlineExceeded
}

// request consumes the data that a client sends on a stream. Its methods are called with conn.mu held.
type request interface {
	// take consumes the payload of a DATA frame, and must not retain data. last reports END_STREAM. An error closes the
	// stream or the connection.
	take(data []byte, last bool) error
	// unread returns the number of received bytes that the handler has not read.
	unread() int
	// path returns the request's :path.
	path() string
}

// queuedMax is the number of queued bytes above which a stream's handler blocks.
const queuedMax = 64 << 10

// add initializes a stream and adds it to the connection.
func (c *conn) add(s *stream, f *http2.MetaHeadersFrame) {
	s.conn, s.id = c, f.StreamID
	s.recvWindow, s.sendWindow = c.server.Window, c.streamWindow
	c.streams[s.id] = s
}

// onTrailers ends a request and discards its trailers. gRPC clients send none.
func (s *stream) onTrailers(f *http2.MetaHeadersFrame) error {
	switch {
	case s.ended:
		return streamError(s.id, http2.ErrCodeStreamClosed) // §5.1, half-closed (remote)
	case !f.StreamEnded() || len(f.PseudoFields()) > 0:
		return streamError(s.id, http2.ErrCodeProtocol) // §8.1
	}
	return s.receive(nil, true)
}

// receive passes data to the request, and replenishes the stream's window.
func (s *stream) receive(data []byte, last bool) error {
	if s.length >= 0 {
		if s.length -= int64(len(data)); s.length < 0 || last && s.length > 0 {
			return streamError(s.id, http2.ErrCodeProtocol) // §8.1.1: content-length was wrong
		}
	}
	s.ended = last
	if err := s.request.take(data, last); err != nil {
		return err
	}
	s.refillWindow()
	return nil
}

// refillWindow replenishes the stream's receive window, so that the client is at most one window ahead of the handler.
// An incomplete message does not count as unread; otherwise a message larger than the window could never be completed.
func (s *stream) refillWindow() {
	window := s.conn.server.Window
	missing := window - int32(min(s.request.unread(), int(window))) - s.recvWindow
	if missing >= window/4 && !s.ended && !s.closed {
		s.conn.control.WriteWindowUpdate(s.id, uint32(missing))
		s.recvWindow += missing
	}
}

// respond sends a header block. If last is set, the block ends the stream: it is the trailers, or a response without a
// body.
func (s *stream) respond(fields []hpack.HeaderField, last bool) {
	if s.closed {
		return
	}
	s.conn.pings.excused = true
	s.conn.writeHeaders(s.id, fields, last)
	if last {
		s.end()
	}
}

// fits reports whether size bytes can be sent immediately, in one frame.
func (s *stream) fits(size int) bool {
	c := s.conn
	return !s.closed && s.queued == 0 && len(c.waiting) == 0 && len(c.ready) < readyMax && int64(size) <= min(frameBytes, s.sendWindow, c.sendWindow)
}

// spend deducts sent data from the stream's and the connection's windows (§6.9).
func (s *stream) spend(size int) {
	s.sendWindow -= int64(size)
	s.conn.sendWindow -= int64(size)
	s.conn.pings.sample += int64(size)
	s.conn.pings.excused = true
}

// sendAtOnce appends prefix and data as one DATA frame, if they can be sent immediately. It frees data only if it
// returns true.
func (s *stream) sendAtOnce(prefix []byte, data mem.BufferSlice) bool {
	c, size := s.conn, len(prefix)+data.Len()
	if !s.fits(size) {
		return false
	}
	s.spend(size)
	c.beginData(s.id, size, false)
	c.ready = append(c.ready, prefix...)
	for _, b := range data {
		c.ready = append(c.ready, b.ReadOnlyData()...)
	}
	data.Free()
	return true
}

// enqueue takes ownership of data, and sends it as flow control allows.
func (s *stream) enqueue(data mem.BufferSlice) {
	if s.closed || s.finished {
		data.Free()
		return
	}
	for _, b := range data {
		if b.Len() > 0 {
			s.queue = append(s.queue, b)
			s.queued += b.Len()
		}
	}
	s.conn.enlist(s)
	s.conn.fill()
	if s.queued > 0 {
		s.conn.sampleProgress()
	}
}

// finish ends the response after the queued data. If trailer is nil, an empty DATA frame ends the stream.
func (s *stream) finish(trailer []hpack.HeaderField) {
	if s.finished || s.closed {
		return
	}
	s.finished, s.trailer = true, trailer
	if s.queued == 0 {
		s.sendEnd()
	}
}

func (s *stream) sendEnd() {
	if s.trailer != nil {
		s.respond(s.trailer, true)
		return
	}
	s.conn.beginData(s.id, 0, true)
	s.end()
}

// sendPart moves one frame of queued data to the sender.
func (s *stream) sendPart() {
	c := s.conn
	size := min(int64(s.queued), s.sendWindow, c.sendWindow, frameBytes)
	if size <= 0 {
		return // the window has shrunk since enlist, or the stream was reset
	}
	s.spend(int(size))
	s.queued -= int(size)
	s.owed = max(s.owed-int(size), 0)
	s.stalledAt = time.Time{}
	c.beginData(s.id, int(size), false)
	for rest := int(size); rest > 0; {
		b := s.queue[0]
		part := b.ReadOnlyData()[s.sent:]
		part = part[:min(len(part), rest)]
		c.ready = append(c.ready, part...)
		rest -= len(part)
		if s.sent += len(part); s.sent == b.Len() {
			b.Free()
			s.queue[0] = nil
			s.queue, s.sent = s.queue[1:], 0
		}
	}
	if s.queued <= queuedMax {
		s.wakeHandler()
	}
	if s.queued == 0 && s.finished {
		s.sendEnd()
	}
}

// awaitSent blocks until at most queuedMax bytes are queued, or the stream's context ends.
func (s *stream) awaitSent() error {
	c := s.conn
	c.mu.Lock()
	if s.timedOut {
		c.mu.Unlock()
		return context.DeadlineExceeded
	}
	if s.queued <= queuedMax || s.closed {
		c.mu.Unlock()
		return s.ctx.Err()
	}
	less := make(chan struct{})
	s.less = less
	c.mu.Unlock()
	select {
	case <-less:
		return s.ctx.Err()
	case <-s.ctx.Done():
		return s.ctx.Err()
	}
}

func (s *stream) wakeHandler() {
	if s.less != nil {
		close(s.less)
		s.less = nil
	}
}

// end closes the stream after a complete response. If the client is still sending, RST_STREAM with NO_ERROR tells it to
// stop (§8.1).
func (s *stream) end() {
	if !s.ended {
		s.conn.control.WriteRSTStream(s.id, http2.ErrCodeNo)
		s.conn.addCut(s.id)
	}
	s.remove()
}

// resetStream sends RST_STREAM and aborts the stream (§5.4.2).
func (c *conn) resetStream(id uint32, code http2.ErrCode) {
	c.control.WriteRSTStream(id, code)
	c.addCut(id)
	if s := c.streams[id]; s != nil {
		s.abort()
	}
}

// abort closes a stream without a response, and cancels its handler's context.
func (s *stream) abort() {
	if s.handling {
		s.abandoned = true
		*s.abandonedLike()++
	}
	s.remove()
	if s.cancel != nil && !s.timedOut {
		s.cancel()
	}
}

func (s *stream) remove() {
	if s.closed {
		return
	}
	s.closed = true
	for _, b := range s.queue {
		b.Free()
	}
	s.queue, s.queued = nil, 0
	s.wakeHandler()
	delete(s.conn.streams, s.id)
	s.conn.leaveIfDone()
}

// handled must be called when the stream's handler has returned.
func (s *stream) handled() {
	s.conn.mu.Lock()
	s.leaveHandler()
	s.conn.mu.Unlock()
	s.cancel()
}

func (s *stream) leaveHandler() {
	s.handling = false
	if s.abandoned {
		*s.abandonedLike()--
		s.conn.calmer.Signal()
	}
}

func (s *stream) abandonedLike() *int {
	if s.direct {
		return &s.conn.abandonedDirect
	}
	return &s.conn.abandoned
}
