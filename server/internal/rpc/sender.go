package rpc

import (
	"bytes"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// sender has what a client is to receive. Its fields are guarded by conn.mu.
//
//	response ─▶ stream.queue ──fill: as far as windows and ready allow──▶ ready ──write──▶ socket
//	PING, SETTINGS, WINDOW_UPDATE, HEADERS … ────────────────────────────▶ ready
//
// Nobody who holds a lock waits for the socket. Whoever finds that no write is under
// way writes all that is ready; what gathers meanwhile is the next write. So under load
// many answers share a system call, and alone an answer leaves at once.
//
// Invariants:
//  1. ready holds whole frames, in the order in which header compression saw them.
//  2. waiting has the streams with data that their own window lets go, each once.
//  3. While writing, exactly one goroutine writes to the socket.
type sender struct {
	ready   []byte
	control *http2.Framer // appends to ready
	block   bytes.Buffer  // a header, compressed
	coder   *hpack.Encoder
	known   [2]numbered
	writing bool
	bulk    *[unreadMax]byte // holds ready, or the frames that are being written
	// finishers are direct calls whose answers the next writer makes.
	finishers []Finisher
	// spareFinishers is an empty slice for the next batch. Only the writing goroutine uses it.
	spareFinishers []Finisher

	// What the client allows (§6.5.2, §6.9).
	sendWindow   int64     // bytes of data on all streams together
	streamWindow int64     // the same for each new stream
	waiting      []*stream // and some that were reset since
}

const (
	// frameBytes is the largest frame that is sent or accepted: every peer takes this
	// size (§4.2), and streams take turns after each frame.
	frameBytes       = 16 << 10
	frameHeaderBytes = 9 // §4.1
	// headerTableBytes bounds the memory of header compression, for each direction.
	headerTableBytes = 4096
	// readyMax is how much data is put into frames ahead of the socket.
	readyMax = 64 << 10
	// unreadMax is how much may be ready until the server stops reading from the client,
	// whose PINGs, SETTINGS and requests have caused it.
	unreadMax = 4 * readyMax
	// finishersMax is the same for direct calls that wait for the writer.
	finishersMax = 10_000
	// keptBufferMax is the largest buffer that is used again.
	keptBufferMax = 2 * readyMax
	windowMax     = 1<<31 - 1 // §6.9.1
)

// buffers are those of connections that have something to send; an idle one has none.
var buffers = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// recycle keeps a buffer for reuse unless it is large, as a bulk buffer is.
func recycle(frames []byte) {
	if frames != nil && cap(frames) <= keptBufferMax {
		frames = frames[:0]
		buffers.Put(&frames)
	}
}

func (o *sender) init() {
	o.control = http2.NewFramer(o, nil)
	o.coder = hpack.NewEncoder(&o.block)
	o.coder.SetMaxDynamicTableSizeLimit(headerTableBytes)
	o.sendWindow, o.streamWindow = initialWindow, initialWindow
}

// Write appends whole frames. It is called by the framer, and never fails.
func (o *sender) Write(frames []byte) (int, error) {
	o.reserve()
	o.ready = append(o.ready, frames...)
	return len(frames), nil
}

func (o *sender) reserve() {
	if o.ready == nil {
		o.ready = *buffers.Get().(*[]byte)
	}
}

// writeHeaders adds a header, in as many frames as it needs (§6.2, §6.10).
func (o *sender) writeHeaders(id uint32, fields []hpack.HeaderField, last bool) {
	kind, flags := http2.FrameHeaders, http2.Flags(0)
	if last {
		flags = http2.FlagHeadersEndStream
	}
	rest := o.compress(fields)
	for len(rest) > frameBytes {
		o.beginFrame(kind, flags, id, frameBytes)
		o.ready = append(o.ready, rest[:frameBytes]...)
		kind, flags, rest = http2.FrameContinuation, 0, rest[frameBytes:]
	}
	o.beginFrame(kind, flags|http2.FlagHeadersEndHeaders, id, len(rest)) // CONTINUATION has the same flag
	o.ready = append(o.ready, rest...)
}

// numbered is a header or trailer that most answers have, compressed: a byte for each field,
// which is its number in the table (RFC 7541, §2.3). It is right until a field enters the table.
type numbered struct {
	first *hpack.HeaderField // of the fields
	block []byte
}

// compress returns a header for the next frame. The bytes are valid until the call after it.
func (o *sender) compress(fields []hpack.HeaderField) []byte {
	for _, r := range o.known {
		if r.first == &fields[0] {
			return r.block
		}
	}
	o.block.Reset()
	for _, f := range fields {
		_ = o.coder.WriteField(f) // into memory
	}
	if o.block.Len() > len(fields) { // not numbers alone
		clear(o.known[:])
	} else if i := slices.Index([]*hpack.HeaderField{&plainHeader[0], &succeeded[0]}, &fields[0]); i >= 0 {
		o.known[i] = numbered{&fields[0], bytes.Clone(o.block.Bytes())}
	}
	return o.block.Bytes()
}

// beginData adds the header of a DATA frame (§6.1), whose payload the caller appends.
// With the framer a message would be copied once more.
func (o *sender) beginData(id uint32, size int, last bool) {
	flags := http2.Flags(0)
	if last {
		flags = http2.FlagDataEndStream
	}
	o.beginFrame(http2.FrameData, flags, id, size)
}

// beginFrame adds a frame header (§4.1).
func (o *sender) beginFrame(kind http2.FrameType, flags http2.Flags, id uint32, size int) {
	o.reserve()
	o.ready = append(o.ready, byte(size>>16), byte(size>>8), byte(size), byte(kind), byte(flags),
		byte(id>>24), byte(id>>16), byte(id>>8), byte(id))
}

// endData gives a frame its length, whose payload of that size begins at from.
func (o *sender) endData(from, size int) {
	header := o.ready[from-frameHeaderBytes:]
	header[0], header[1], header[2] = byte(size>>16), byte(size>>8), byte(size)
}

// enlist adds a stream to those that wait, if it has data that may leave.
func (o *sender) enlist(s *stream) {
	if !s.waits && s.queued > 0 && s.sendWindow > 0 {
		s.waits = true
		if len(o.waiting) == cap(o.waiting) { // without those that were reset it may not have to grow
			o.waiting = slices.DeleteFunc(o.waiting, func(s *stream) bool { return s.closed })
		}
		o.waiting = append(o.waiting, s)
	}
}

// fill turns waiting data into frames. Streams take turns, a frame each.
func (o *sender) fill() { o.fillTo(readyMax) }

func (o *sender) fillTo(limit int) {
	for len(o.waiting) > 0 && o.sendWindow > 0 && len(o.ready) < limit {
		s := o.waiting[0]
		o.waiting[0] = nil
		o.waiting = o.waiting[1:]
		s.waits = false
		s.sendPart()
		o.enlist(s)
	}
}

// adopt takes one of the client's settings; §6.9.2 has the rule for the windows of
// streams that are open.
func (c *conn) adopt(setting http2.Setting) error {
	switch setting.ID {
	case http2.SettingHeaderTableSize:
		c.coder.SetMaxDynamicTableSize(setting.Val)
		clear(c.known[:]) // the next header has to begin with the new size
	case http2.SettingInitialWindowSize:
		more := int64(setting.Val) - c.streamWindow
		c.streamWindow += more
		for _, s := range c.streams {
			if s.sendWindow += more; s.sendWindow > windowMax {
				return connError(http2.ErrCodeFlowControl, "a stream's window exceeds 2^31-1")
			}
			c.enlist(s)
		}
	}
	return nil
}

// flush writes what is ready, unless another goroutine is writing: that one takes it
// along. It may wait for the client, so only handlers call it.
func (c *conn) flush() {
	if c.beginWrite() && c.writeReady() {
		go c.write()
	}
}

// flushSoon is for goroutines that must not wait.
func (c *conn) flushSoon() {
	if c.beginWrite() {
		go c.write()
	}
}

func (c *conn) beginWrite() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.writing || len(c.ready) == 0 && len(c.finishers) == 0 {
		return false
	}
	c.writing = true
	return true
}

func (c *conn) write() {
	for c.writeReady() {
	}
}

// writeReady writes what is ready and reports whether there is more by now. If not,
// the caller is no longer the one that writes.
func (c *conn) writeReady() (more bool) {
	if c.handlers.Load() > 0 {
		runtime.Gosched() // their answers may be ready now, and leave with this one
	}
	c.finishReady()
	frames := c.takeReady()
	var err error
	if len(frames) > 0 {
		_, err = c.socket.Write(frames)
	}
	if err != nil {
		c.socket.Close() // the reader sees it and ends the connection
	}
	return c.written(frames, err)
}

// takeReady empties ready, for the goroutine that writes.
func (c *conn) takeReady() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.ready) > 0 {
		c.acknowledgeProbe()
	}
	frames := c.ready
	c.ready = nil
	return frames
}

// written follows a write: what the windows let go is ready next.
func (c *conn) written(frames []byte, err error) (more bool) {
	recycle(frames)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.returnBulk()
	if err == nil {
		c.fillBulk()
		c.fill()
	} else {
		c.closed, c.ready = true, nil
	}
	c.calmer.Signal()
	c.writing = len(c.ready) > 0 || len(c.finishers) > 0
	return c.writing
}

// finishNowMax is how many direct calls a goroutine finishes that has other things to do.
const finishNowMax = 3

// flushNow is flushSoon, but writes itself if that is quickly done: then no goroutine has to
// be woken. What the socket doesn't take at once is left to one.
func (c *conn) flushNow() {
	if !c.beginWrite() {
		return
	}
	c.mu.Lock()
	few := len(c.finishers) <= finishNowMax && len(c.ready) == 0
	c.mu.Unlock()
	if few {
		c.finishReady()
		frames := c.takeReady()
		if n := socket.WriteNow(c.socket, frames); n == len(frames) {
			if !c.written(frames, nil) {
				return
			}
		} else {
			c.mu.Lock()
			c.ready = append(frames[n:], c.ready...)
			c.mu.Unlock()
		}
	}
	go c.write()
}
