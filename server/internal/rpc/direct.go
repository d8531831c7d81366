package rpc

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
)

// A direct call has no goroutine that waits for its outcome. Under load that is most of what
// a short call costs.
//
//	reader:  message ─▶ Begin ─▶ whoever does the work
//	writer:  answer ◀─ Finish ◀─ Call.Ready, when it is done
//
// The reader begins all that has come with one read, and then calls Server.Begun. The writer
// finishes all that is ready, and sends their answers with one write.

// DirectCall is a method's call that was begun on the connection's reader. Its owner ends it with exactly one call
// of Answer or Handle, and must not use it afterwards, because it may then represent another client's call. Until
// then it stays valid, even after a reset, a deadline or the end of the connection.
type DirectCall interface {
	// Context has the client's metadata and address. It doesn't end with the call.
	Context() context.Context
	// Message is the request, encoded. It is valid for as long as the call is.
	Message() []byte
	// Memo is a place for values that Begin derives from Context. Consecutive calls of a connection share the place if
	// their metadata is equal. Only Begin may use it.
	Memo() *any
	// Ready is called when the outcome is known, on any goroutine. It never waits. f is called soon
	// after Server.FinishReady, where it may compute but mustn't wait. It calls Answer or Handle, or
	// another goroutine does so later.
	Ready(f Finisher)
	// Left is nil while the client waits. Else it is the status of a call that was given up, or
	// whose deadline has passed.
	Left() error
	// Answer ends the call. It keeps no reference to the response.
	Answer(response any, err error)
	// Handle gives the call to the method's handler after all, as if nothing had happened. The
	// handler's context derives from ctx, which is Context or derives from it.
	Handle(ctx context.Context)
}

// Appender is an optional interface of a codec. It encodes the responses of direct calls into their frames.
type Appender interface {
	// Size returns the size of a message's encoding, or false if Append doesn't support the message.
	Size(message any) (int, bool)
	Append(to []byte, message any) []byte
}

// Finisher makes the answer of a direct call.
type Finisher interface{ Finish() }

// Begin begins a call if that is possible without waiting for anything. If not, it returns
// false and has done nothing; then the method's handler is called.
type Begin func(DirectCall) bool

// Direct lets calls of a method that takes and returns one message begin directly. It is
// called after the method was registered.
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

// writtenTogether is for how many connections one goroutine is started: a thousand clients with an
// answer each would cost a thousand. None holds up the next, since flushNow never waits.
const writtenTogether = 16

// EndDirect answers all direct calls with an error: their outcome won't come any more.
func (s *Server) EndDirect(err error) {
	for _, c := range s.all() {
		c.mu.Lock()
		for _, st := range c.streams {
			if k, ok := st.request.(*call); ok && k.direct {
				k.messages = nil // and not freed: the call's owner may still read the message
				k.endDirect(nil, err)
			}
		}
		c.mu.Unlock()
		c.flushSoon()
	}
}

// directBytesMax is the largest message of a direct call. A larger one would keep the reader from
// others while it is decoded, and its memory until it is answered.
const directBytesMax = 64 << 10

// startsDirectly reports whether a call whose message is there can be begun on the reader.
func (k *call) startsDirectly() bool {
	return k.method.begin != nil && k.messages[0].short() && !k.compresses() && k.conn.server.Stats == nil
}

// short reports whether the reader can decode a message.
func (m *message) short() bool { return len(m.body) <= directBytesMax && m.compressed == 0 }

// prepare lets the reader begin the call as soon as it holds no lock.
func (k *call) prepare() {
	k.ctx, k.direct, k.handling = k.header.ctx, true, true
	k.conn.whole = k
}

// beginWhole begins the direct call that the last frame has made whole, or gives a stream its message.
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

// allBegun is called before the reader waits for anything, and when it ends.
func (c *conn) allBegun() {
	if c.begun {
		c.begun = false
		if f := c.server.Begun; f != nil {
			f()
		}
	}
}

// directCall is a call as a DirectCall.
type directCall call

func (d *directCall) Context() context.Context { return d.ctx }
func (d *directCall) Memo() *any               { return d.header.memo }
func (d *directCall) Message() []byte          { return d.first[0].body } // messages is others', too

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
	c.flushSoon() // nothing, if this is the writer
}

// answerAtOnce ends an open direct call whose response fits into one frame that may leave now. If it returns false,
// it has done nothing.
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

// calls holds calls that are zero, except for an empty buffer in the assembler.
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

// endDirect ends a direct call, unless it was ended before. conn.mu is held.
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
