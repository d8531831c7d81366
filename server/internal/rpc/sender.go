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

// sender holds a connection's outgoing frames. conn.mu guards its fields.
//
//	response ─▶ stream.queue ──fill: as far as windows and ready allow──▶ ready ──write──▶ socket
//	PING, SETTINGS, WINDOW_UPDATE, HEADERS … ────────────────────────────▶ ready
//
// No goroutine blocks on the socket while holding a lock. A goroutine that flushes while no write is in progress
// becomes the writer, and writes all of ready. Frames that accumulate meanwhile form the next write. Under load many
// responses therefore share a system call, while a single response is sent immediately.
//
// Invariants:
//  1. ready holds complete frames, in the order in which HPACK encoded their headers.
//  2. waiting contains, exactly once, each stream that has queued data and an open window.
//  3. While writing is set, exactly one goroutine writes to the socket.
type sender struct {
	ready   []byte
	control *http2.Framer // appends to ready
	block   bytes.Buffer  // output of coder
	coder   *hpack.Encoder
	known   [2]numbered
	writing bool
	bulk    *[unreadMax]byte // holds ready, or the frames that are being written
	// finishers are the ready direct calls, whose responses the next writer builds.
	finishers []Finisher
	// spareFinishers is an empty slice for the next batch. Only the writing goroutine uses it.
	spareFinishers []Finisher

	// The client's flow-control limits (§6.5.2, §6.9).
	sendWindow   int64     // connection-level send window, in bytes
	streamWindow int64     // initial send window of a new stream
	waiting      []*stream // may include streams that have since been reset
}

const (
	// frameBytes is the largest frame payload that is sent or accepted. Every endpoint supports this size (§4.2), and
	// streams take turns after each frame.
	frameBytes       = 16 << 10
	frameHeaderBytes = 9 // §4.1
	// headerTableBytes limits the HPACK dynamic table in each direction.
	headerTableBytes = 4096
	// readyMax is the number of bytes of response data that are framed ahead of the socket.
	readyMax = 64 << 10
	// unreadMax is the size of ready at which the server stops reading from the client. Replies to PINGs, SETTINGS and
	// requests are not subject to flow control, and would otherwise accumulate without limit.
	unreadMax = 4 * readyMax
	// finishersMax is the corresponding limit for direct calls that are waiting for the writer.
	finishersMax = 10_000
	// keptBufferMax is the capacity of the largest buffer that is reused.
	keptBufferMax = 2 * readyMax
	windowMax     = 1<<31 - 1 // §6.9.1
)

// buffers is the pool for sender.ready. An idle connection holds no buffer.
var buffers = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// recycle returns a buffer to the pool, unless it is as large as a bulk buffer or otherwise exceeds keptBufferMax.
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

// Write implements io.Writer for the framer. It appends complete frames to ready, and never fails.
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

// writeHeaders appends a HEADERS frame, followed by CONTINUATION frames if necessary (§6.2, §6.10).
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

// numbered caches the encoding of the headers or trailers that most responses have. The encoding is one table index per
// field (RFC 7541 §2.3), so it is valid until a field is added to the table.
type numbered struct {
	first *hpack.HeaderField // identifies the slice of fields
	block []byte
}

// compress returns the HPACK encoding of fields. The bytes are valid until the next call.
func (o *sender) compress(fields []hpack.HeaderField) []byte {
	for _, r := range o.known {
		if r.first == &fields[0] {
			return r.block
		}
	}
	o.block.Reset()
	for _, f := range fields {
		_ = o.coder.WriteField(f) // writes to a bytes.Buffer cannot fail
	}
	if o.block.Len() > len(fields) { // a literal field may have changed the table
		clear(o.known[:])
	} else if i := slices.Index([]*hpack.HeaderField{&plainHeader[0], &succeeded[0]}, &fields[0]); i >= 0 {
		o.known[i] = numbered{&fields[0], bytes.Clone(o.block.Bytes())}
	}
	return o.block.Bytes()
}

// beginData appends the header of a DATA frame (§6.1); the caller appends the payload. Using the framer would copy the
// payload once more.
func (o *sender) beginData(id uint32, size int, last bool) {
	flags := http2.Flags(0)
	if last {
		flags = http2.FlagDataEndStream
	}
	o.beginFrame(http2.FrameData, flags, id, size)
}

// beginFrame appends a frame header (§4.1).
func (o *sender) beginFrame(kind http2.FrameType, flags http2.Flags, id uint32, size int) {
	o.reserve()
	o.ready = append(o.ready, byte(size>>16), byte(size>>8), byte(size), byte(kind), byte(flags),
		byte(id>>24), byte(id>>16), byte(id>>8), byte(id))
}

// endData sets the length of the frame whose payload starts at offset from in ready.
func (o *sender) endData(from, size int) {
	header := o.ready[from-frameHeaderBytes:]
	header[0], header[1], header[2] = byte(size>>16), byte(size>>8), byte(size)
}

// enlist adds a stream to waiting, if it has queued data and an open window.
func (o *sender) enlist(s *stream) {
	if !s.waits && s.queued > 0 && s.sendWindow > 0 {
		s.waits = true
		if len(o.waiting) == cap(o.waiting) { // removing reset streams may avoid growing the slice
			o.waiting = slices.DeleteFunc(o.waiting, func(s *stream) bool { return s.closed })
		}
		o.waiting = append(o.waiting, s)
	}
}

// fill moves queued data into ready, round-robin with one frame per stream.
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

// adopt applies one of the client's settings. A new initial window size also adjusts the open streams (§6.9.2).
func (c *conn) adopt(setting http2.Setting) error {
	switch setting.ID {
	case http2.SettingHeaderTableSize:
		c.coder.SetMaxDynamicTableSize(setting.Val)
		clear(c.known[:]) // the next header block must start with a table size update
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

// flush writes the pending frames, unless another goroutine is already writing and will send them. It may block on the
// socket, so only handlers call it.
func (c *conn) flush() {
	if c.beginWrite() && c.writeReady() {
		go c.write()
	}
}

// flushSoon is like flush, but writes on a new goroutine, and so never blocks.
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

// writeReady performs one write, and reports whether more output is pending. If it returns false, the caller is no
// longer the writer.
func (c *conn) writeReady() (more bool) {
	if c.handlers.Load() > 0 {
		runtime.Gosched() // lets running handlers add their responses to this write
	}
	c.finishReady()
	frames := c.takeReady()
	var err error
	if len(frames) > 0 {
		_, err = c.socket.Write(frames)
	}
	if err != nil {
		c.socket.Close() // the reader then fails and cleans up
	}
	return c.written(frames, err)
}

// takeReady removes and returns the frames in ready. Only the writer calls it.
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

// written completes a write and refills ready. It reports whether the caller must write again.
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

// finishNowMax is the number of direct calls that flushNow finishes on the caller's goroutine.
const finishNowMax = 3

// flushNow is like flushSoon, but sends a few responses with a non-blocking write on the caller's goroutine, which
// saves a wake-up. A new goroutine writes any output that remains.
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
