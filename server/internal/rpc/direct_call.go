package rpc

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// A direct call has no goroutine that waits for its result. Under load, that goroutine is most of the cost of a short
// call.
//
//	reader:  message  ─▶ Begin  ─▶ the goroutine that does the work
//	writer:  response ◀─ Finish ◀─ DirectCall.Ready, when the work is done
//
// The reader begins all calls that arrived in one read, and then calls Server.Flush. The writer finishes all calls that
// are ready, and sends their responses in one write.

// DirectCall is a unary call that was begun on the connection's reader. Its owner ends it with exactly one call of
// Answer or Handle, and must not use it afterwards, because it may then represent another client's call. Until then it
// stays valid, even after a reset, a deadline or the end of the connection.
type DirectCall interface {
	// Context returns a context with the client's metadata and address. It is not canceled when the call ends.
	Context() context.Context
	// Message returns the encoded request. The bytes are valid for as long as the call is.
	Message() []byte
	// Memo returns a slot that caches a value derived from Context. Consecutive calls on a connection share the slot if
	// their metadata is equal. Only Begin may use it.
	Memo() *any
	// Ready reports that the call's result is available. It may be called on any goroutine, and never blocks. f.Finish
	// runs soon after the next Server.FinishReady, and must not block. It calls Answer or Handle, or arranges for
	// another goroutine to do so later.
	Ready(f Finisher)
	// Left returns nil while the client is waiting for the response, and a status error if the call was canceled or its
	// deadline has passed.
	Left() error
	// Answer ends the call with a response or an error. It does not retain the response.
	Answer(response any, err error)
	// Handle falls back to the method's ordinary handler, as if Begin had returned false. The handler's context derives
	// from ctx, which must be Context or a descendant of it.
	Handle(ctx context.Context)
}

// Appender is an optional interface of a codec. It encodes the responses of direct calls into their frames.
type Appender interface {
	// Size returns the size of a message's encoding, or false if Append doesn't support the message.
	Size(message any) (int, bool)
	Append(to []byte, message any) []byte
}

// Finisher builds the response of a direct call.
type Finisher interface{ Finish() }

// Begin begins a call if it can do so without blocking. Otherwise it returns false without side effects, and the server
// calls the method's handler.
type Begin func(DirectCall) bool

// Direct enables direct calls for a unary method. The method must already be registered.
func (s *Server) Direct(path string, begin Begin) { s.methods[path].begin = begin }

// FinishReady flushes every connection that has ready calls. Call it once after a batch of calls
// has become ready. It never blocks.
func (s *Server) FinishReady() {
	if s.anyReady.Swap(false) {
		s.readyMu.Lock()
		conns := s.ready
		s.ready = nil
		s.readyMu.Unlock()
		if len(conns) == 1 {
			conns[0].flushNow()
			return
		}
		for some := range slices.Chunk(conns, writtenTogether) {
			go func() {
				for _, c := range some {
					c.flushNow()
				}
			}()
		}
	}
}

// writtenTogether is the number of connections that one goroutine flushes, so that a thousand clients with one response
// each don't cost a thousand goroutines. No connection delays the next, because flushNow never blocks.
const writtenTogether = 16

// EndDirect fails all pending direct calls with err. Call it when their results will never arrive.
func (s *Server) EndDirect(err error) {
	for _, c := range s.all() {
		c.mu.Lock()
		for _, st := range c.streams {
			if k, ok := st.request.(*call); ok && k.direct {
				k.messages = nil // not freed, because the call's owner may still read the message
				k.endDirect(nil, err)
			}
		}
		c.mu.Unlock()
		c.flushSoon()
	}
}

// directBytesMax is the size of the largest request of a direct call. Decoding a larger request would delay the
// connection's other streams, and its buffer would be held until the response.
const directBytesMax = 64 << 10

// startsDirectly reports whether a call with a complete request can be begun on the reader.
func (k *call) startsDirectly() bool {
	return k.method.begin != nil && k.messages[0].short() && !k.compresses() && k.conn.server.Stats == nil
}

// short reports whether a message is cheap enough to decode on the reader.
func (m *message) short() bool { return m.size() <= directBytesMax && m.compressed == 0 }

// prepare marks the call as direct. The reader begins it in beginWhole, after releasing conn.mu.
func (k *call) prepare() {
	k.ctx, k.direct, k.handling = k.header.ctx, true, true
	k.conn.whole = k
}

// beginWhole handles the message that the last frame completed, if any: it begins a direct call, or passes the message
// to a stream's TakeDirectly callback.
func (c *conn) beginWhole() {
	k := c.whole
	if k == nil {
		return
	}
	c.whole = nil
	if k.method.manyRequests() {
		k.takeDirectly()
	} else if d := (*directCall)(k); k.method.begin(d) {
		c.begun = true
	} else {
		d.Handle(k.ctx)
	}
}

// allBegun calls Server.Flush if the reader has begun a direct call since the last time. The reader calls it before
// blocking and before exiting.
func (c *conn) allBegun() {
	if c.begun {
		c.begun = false
		if f := c.server.Flush; f != nil {
			f()
		}
	}
}

// directCall implements DirectCall.
type directCall call

func (d *directCall) Context() context.Context { return d.ctx }
func (d *directCall) Memo() *any               { return d.header.memo }
func (d *directCall) Message() []byte          { return d.first[0].body } // not messages, which other goroutines may clear

// Ready queues the call on its connection. The response is built and sent after the next
// FinishReady.
func (d *directCall) Ready(f Finisher) {
	c := d.conn
	c.mu.Lock()
	c.finishers = append(c.finishers, f)
	first := len(c.finishers) == 1
	c.mu.Unlock()
	if first {
		s := c.server
		s.readyMu.Lock()
		s.ready = append(s.ready, c)
		s.readyMu.Unlock()
		s.anyReady.Store(true)
	}
}

func (d *directCall) Left() error {
	if d.header.expired() {
		return errDeadline
	}
	d.conn.mu.Lock()
	defer d.conn.mu.Unlock()
	if d.closed {
		return status.FromContextError(context.Canceled).Err()
	}
	return nil
}

func (d *directCall) Answer(message any, err error) {
	k, c := (*call)(d), d.conn
	if err == nil && k.answerAtOnce(message) {
		k.recycle()
		return
	}
	var last *response
	if err == nil {
		last, err = k.encode(message)
	}
	c.mu.Lock()
	k.endDirect(last, err)
	c.mu.Unlock()
	c.flushSoon() // does nothing if called on the writer
}

// answerAtOnce ends an open direct call whose response fits into one frame that can be sent immediately. Otherwise it
// returns false without side effects.
func (k *call) answerAtOnce(message any) bool {
	c := k.conn
	codec, ok := c.server.Codec.(Appender)
	if !ok {
		return false
	}
	size, ok := codec.Size(message)
	c.mu.Lock()
	if !ok || !k.direct || !k.fits(prefixBytes+size) {
		c.mu.Unlock()
		return false
	}
	k.appendMessage(func(to []byte) []byte { return codec.Append(to, message) })
	k.endDirect(nil, nil)
	writing := c.writing
	c.mu.Unlock()
	if !writing {
		c.flushSoon()
	}
	return true
}

// calls is a pool of zeroed calls. A call's assembler may keep an empty buffer.
var calls = sync.Pool{New: func() any { return new(call) }}

// recycle makes a call available for reuse after answerAtOnce has ended it. No reference to such a call remains:
//
//   - The owner has given up its reference by calling Answer, and no handler was started.
//   - The reader clears conn.whole before Begin, and doesn't use the call after Begin has accepted it.
//   - Later frames, the sweep and EndDirect find calls in conn.streams, which the call has left.
//   - sender.waiting and the sweep's stalled streams have only streams that have queued data at some time.
//
// A call that ends in any other way is left to the garbage collector.
func (k *call) recycle() {
	body := k.first[0].body
	*k = call{}
	if mem.IsBelowBufferPoolingThreshold(cap(body)) { // conclude has freed a larger buffer
		k.part.body = body[:0]
	}
	calls.Put(k)
}

func (d *directCall) Handle(ctx context.Context) {
	k, c := (*call)(d), d.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !k.direct:
	case k.closed:
		k.endDirect(nil, nil)
	default:
		k.direct = false
		k.header.ctx = ctx
		k.start()
	}
}

// endDirect ends a direct call, unless it has already ended. The caller holds conn.mu.
func (k *call) endDirect(last *response, err error) {
	if !k.direct {
		if last != nil {
			last.body.Free()
		}
		return
	}
	k.conclude(last, err)
	k.leaveHandler()
	k.direct = false
}

// finishReady builds the responses of the connection's ready calls. It runs on the goroutine that
// is writing to the connection.
func (c *conn) finishReady() {
	c.mu.Lock()
	ready := c.finishers
	c.finishers, c.spareFinishers = c.spareFinishers, nil
	c.mu.Unlock()
	for _, f := range ready {
		f.Finish()
	}
	if cap(ready) <= spareFinishersMax {
		clear(ready)
		c.spareFinishers = ready[:0]
	}
}

// spareFinishersMax bounds the memory that an idle connection keeps for finishers.
const spareFinishersMax = 256
