package rpc

import (
	"context"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/mem"
)

// stream is one request and its response (RFC 9113 §5, §8.1). conn.mu guards it. What
// its bytes mean is the business of its request: a call of gRPC (call.go) or one of
// HTTP (web.go).
//
// Invariants:
//  1. It is in conn.streams until both sides have ended it, or one has reset it.
//  2. queue holds queued bytes, of which the first sent bytes of its first buffer have left.
type stream struct {
	conn    *conn
	id      uint32
	ctx     context.Context // ends when the client leaves, or its deadline passes
	cancel  context.CancelFunc
	request request

	// What the client sends.
	recvWindow int32
	length     int64 // bytes that are left of what it has announced; negative: it has announced none
	ended      bool  // it has sent all

	// What the client receives.
	sendWindow int64 // may be negative (§6.9.2)
	queue      []mem.Buffer
	sent       int
	queued     int
	waits      bool          // it is in sender.waiting
	less       chan struct{} // closed when little is queued; nil: nobody waits for that
	finished   bool          // nothing will be queued any more
	stalledAt  time.Time     // when a sweep first saw that queued data waits; zero after any progress
	trailer    []hpack.HeaderField

	handling  bool // a handler runs
	direct    bool // … without a goroutine: it is a call that others will answer (direct.go)
	abandoned bool // … and the client has left
	closed    bool
	timedOut  bool // closed at the deadline, at which ctx ends by itself with the right error
}

// request takes what a client sends on a stream. conn.mu is held.
type request interface {
	// take is given the data of a frame, which is the framer's, and whether it was the
	// last. An error ends the stream or the connection.
	take(data []byte, last bool) error
	// unread is how many bytes wait for the handler.
	unread() int
	// path is the target of the request.
	path() string
}

// queuedMax is how much of a stream may wait for the client until its handler waits,
// too.
const queuedMax = 64 << 10

// add makes a stream one of the connection's.
func (c *conn) add(s *stream, f *http2.MetaHeadersFrame) {
	s.conn, s.id = c, f.StreamID
	s.recvWindow, s.sendWindow = c.server.Window, c.streamWindow
	c.streams[s.id] = s
}

// onTrailers ends a request. gRPC's clients send no trailers, and nothing reads them.
func (s *stream) onTrailers(f *http2.MetaHeadersFrame) error {
	switch {
	case s.ended:
		return streamError(s.id, http2.ErrCodeStreamClosed) // §5.1, half-closed (remote)
	case !f.StreamEnded() || len(f.PseudoFields()) > 0:
		return streamError(s.id, http2.ErrCodeProtocol) // §8.1
	}
	return s.receive(nil, true)
}

// receive passes data on, and lets the client send as much again as was read.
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

// refillWindow keeps the client at most a window ahead of its handler. A message that
// isn't whole can't be read and doesn't count, or it could never become whole.
func (s *stream) refillWindow() {
	window := s.conn.server.Window
	missing := window - int32(min(s.request.unread(), int(window))) - s.recvWindow
	if missing >= window/4 && !s.ended && !s.closed {
		s.conn.control.WriteWindowUpdate(s.id, uint32(missing))
		s.recvWindow += missing
	}
}

// respond sends a header; last: it is the whole response, or its trailer.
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

// fits reports whether so many bytes may leave now, in one frame.
func (s *stream) fits(size int) bool {
	c := s.conn
	return !s.closed && s.queued == 0 && len(c.waiting) == 0 && len(c.ready) < readyMax && int64(size) <= min(frameBytes, s.sendWindow, c.sendWindow)
}

// spend takes what is sent from the windows (§6.9).
func (s *stream) spend(size int) {
	s.sendWindow -= int64(size)
	s.conn.sendWindow -= int64(size)
	s.conn.pings.sample += int64(size)
	s.conn.pings.excused = true
}

// sendAtOnce puts prefix and data into one frame, if nothing keeps them from leaving now.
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

// enqueue takes over buffers and sends them as the client's windows allow.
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

// finish ends the response after what is queued; without a trailer, the last frame is
// an empty one of data.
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

// sendPart puts one frame of what is queued into the sender.
func (s *stream) sendPart() {
	c := s.conn
	size := min(int64(s.queued), s.sendWindow, c.sendWindow, frameBytes)
	if size <= 0 {
		return // the window has shrunk since it was enlisted, or the stream was reset
	}
	s.spend(int(size))
	s.queued -= int(size)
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

// awaitSent waits until little is queued.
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

// end is called when the response is complete. A client that is still sending is told
// that nobody listens (§8.1).
func (s *stream) end() {
	if !s.ended {
		s.conn.control.WriteRSTStream(s.id, http2.ErrCodeNo)
		s.conn.addCut(s.id)
	}
	s.remove()
}

// resetStream ends a stream that broke a rule (§5.4.2), or was refused.
func (c *conn) resetStream(id uint32, code http2.ErrCode) {
	c.control.WriteRSTStream(id, code)
	c.addCut(id)
	if s := c.streams[id]; s != nil {
		s.abort()
	}
}

// abort ends a stream without a response, and its handler's context.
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

// handled is called when the stream's handler has returned.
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
