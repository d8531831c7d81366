package rpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/stats"

	"github.com/holdfast-db/holdfast/server/internal/logging"
)

// conn is a client's connection. This file is its life: it greets, takes one frame
// after the other, and says goodbye. § are sections of RFC 9113.
//
// One goroutine reads. Whoever has something to send adds whole frames to the
// sender and flushes it (sender.go), so no goroutine exists only to write.
//
// Invariants:
//  1. streams has the streams that are open or half-closed (§5.1). A stream with a
//     lower id than lastStream that isn't there is closed, one with a higher id idle.
//  2. abandoned is the number of handlers that run for closed streams, abandonedDirect that
//     of direct calls.
type conn struct {
	server *Server
	socket net.Conn
	client Client
	peer   peer.Peer
	// ctx ends with the connection; the context of each call derives from it.
	ctx    context.Context
	cancel context.CancelFunc

	in     *bufio.Reader // the reader's own, like the next four
	frames *http2.Framer
	short  shortHeader
	whole  *call // can begin directly once conn.mu is free
	begun  bool  // a direct call has begun since server.Begun was called

	mu sync.Mutex // guards what follows, and the streams
	sender
	pings      pings
	timeouts   timeouts
	headers    headerCache
	streams    map[uint32]*stream
	lastStream uint32
	closedStreams
	lastServed uint32 // the highest that was served; GOAWAY names it (§6.8)
	recvWindow int32  // what the client may still send, on all streams together
	abandoned  int
	handlers   atomic.Int32 // that run
	calmer     sync.Cond    // the client has less in work than before; only the reader waits
	leaving    leaving
	closed     bool // nothing is sent any more

	abandonedDirect int
}

const (
	readBufferBytes = 32 << 10
	// initialWindow is each window's size before it is changed (§6.9.2).
	initialWindow = 1<<16 - 1
	// abandonedMax is how many handlers may still run for streams that their client
	// has reset before the server stops reading from it. So a client that opens and
	// resets streams costs no more than one that waits for its answers (CVE-2023-44487).
	abandonedMax = 250
	// abandonedDirectMax is the same for direct calls. A handler ends when its client leaves, but
	// these wait for the cluster's answer, which may take seconds. They cost little, and the client
	// may need the connection for its leases.
	abandonedDirectMax = 10_000
)

func newConn(s *Server, socket net.Conn, client Client) *conn {
	c := &conn{
		server: s, socket: socket, client: client,
		peer:    peer.Peer{Addr: socket.RemoteAddr(), LocalAddr: socket.LocalAddr(), AuthInfo: client.Auth},
		streams: map[uint32]*stream{}, recvWindow: initialWindow,
	}
	c.calmer.L = &c.mu
	ctx, cancel := s.connContext(c)
	c.ctx, c.cancel = peer.NewContext(ctx, &c.peer), cancel
	c.pings.began = time.Now()
	c.in = bufio.NewReaderSize((*input)(c), readBufferBytes)
	c.frames = http2.NewFramer(nil, c.in)
	c.frames.SetReuseFrames()
	c.frames.SetMaxReadFrameSize(frameBytes)
	c.frames.ReadMetaHeaders = hpack.NewDecoder(headerTableBytes, nil)
	c.frames.MaxHeaderListSize = s.HeaderBytesMax
	c.sender.init()
	c.queueSettings()
	return c
}

// queueSettings runs before the server knows the connection, so that no GOAWAY precedes SETTINGS.
func (c *conn) queueSettings() {
	var settings []http2.Setting
	if c.server.StreamsMax <= streamMax {
		settings = append(settings, http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: c.server.StreamsMax})
	}
	c.control.WriteSettings(append(settings,
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(c.server.Window)},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: c.server.HeaderBytesMax})...)
	c.refillWindow() // it has no setting (§6.9.2)
}

// connectionError ends the connection (§5.4.1). The client is told the reason.
type connectionError struct {
	code   http2.ErrCode
	reason string
}

func (e *connectionError) Error() string { return fmt.Sprintf("%v: %s", e.code, e.reason) }

func connError(code http2.ErrCode, reason string) error { return &connectionError{code, reason} }

// streamError ends one stream (§5.4.2).
func streamError(id uint32, code http2.ErrCode) error {
	return http2.StreamError{StreamID: id, Code: code}
}

func (c *conn) serve() {
	err := c.greet()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		c.report(logging.ReadTimeout)
	}
	for err == nil {
		err = c.takeFrame()
	}
	c.allBegun()
	c.sayGoodbye(err)
}

// greet exchanges the prefaces (§3.4): the client's is a fixed text, and on both
// sides SETTINGS are the first frame.
func (c *conn) greet() error {
	if err := c.socket.SetReadDeadline(time.Now().Add(c.server.HandshakeTimeout)); err != nil {
		return err
	}
	c.flushSoon()

	preface := make([]byte, len(http2.ClientPreface))
	if _, err := io.ReadFull(c.in, preface); err != nil {
		return err
	}
	if string(preface) != http2.ClientPreface {
		return connError(http2.ErrCodeProtocol, "invalid HTTP/2 connection preface")
	}
	frame, err := c.frames.ReadFrame()
	if err != nil {
		return c.badFrame(err)
	}
	settings, ok := frame.(*http2.SettingsFrame)
	if !ok || settings.IsAck() {
		return connError(http2.ErrCodeProtocol, "the first frame is not SETTINGS")
	}
	if err := c.onSettings(settings); err != nil {
		return err
	}
	c.startPings()
	return c.socket.SetReadDeadline(time.Time{})
}

// input reads from the socket. What the frames so far have caused to be sent leaves
// before the reader waits for more, in one write.
type input conn

func (i *input) Read(p []byte) (int, error) {
	c := (*conn)(i)
	if !c.begun {
		c.mu.Lock()
		if !c.pings.probeCanWait() {
			c.acknowledgeProbe()
		}
		c.mu.Unlock()
	}
	c.allBegun()
	c.flushSoon()
	n, err := c.socket.Read(p)
	c.pings.hear()
	return n, err
}

// takeFrame reads a frame and does what it says.
func (c *conn) takeFrame() error {
	c.awaitCalm()
	frame, err := c.readFrame()
	if err != nil {
		err = c.badFrame(err)
	} else {
		err = c.onFrame(frame)
		c.beginWhole()
	}
	if err == nil {
		return nil
	}
	var bad http2.StreamError
	if errors.As(err, &bad) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.resetStream(bad.StreamID, bad.Code)
		return nil
	}
	return err
}

// awaitCalm waits while the client doesn't read what it has caused, or has left much
// undone behind.
func (c *conn) awaitCalm() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.begun && c.isBusy() {
		c.mu.Unlock()
		c.allBegun()
		c.mu.Lock()
	}
	for c.isBusy() {
		if !c.writing && (len(c.ready) > 0 || len(c.finishers) > 0) {
			c.writing = true
			go c.write()
		}
		c.calmer.Wait()
	}
}

func (c *conn) isBusy() bool {
	return !c.closed && (len(c.ready) > unreadMax || len(c.finishers) > finishersMax ||
		c.abandoned > abandonedMax || c.abandonedDirect > abandonedDirectMax)
}

// badFrame says what follows from a frame that could not be read. The framer has
// checked sizes, flags, paddings and the order of HEADERS and CONTINUATION (§4, §6).
func (c *conn) badFrame(err error) error {
	var code http2.ConnectionError
	var bad http2.StreamError
	switch {
	case errors.Is(err, http2.ErrFrameTooLarge):
		return connError(http2.ErrCodeFrameSize, "the frame is larger than SETTINGS_MAX_FRAME_SIZE") // §4.2
	case errors.As(err, &code):
		if detail := c.frames.ErrorDetail(); detail != nil {
			err = detail
		}
		return connError(http2.ErrCode(code), err.Error())
	case errors.As(err, &bad):
		c.mu.Lock()
		defer c.mu.Unlock()
		c.lastStream = max(c.lastStream, bad.StreamID) // a malformed request uses its id, too
	}
	return err
}

func (c *conn) onFrame(frame http2.Frame) error {
	if settings, ok := frame.(*http2.SettingsFrame); ok {
		return c.onSettings(settings)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		return c.onHeaders(f)
	case *http2.DataFrame:
		return c.onData(f)
	case *http2.RSTStreamFrame:
		return c.onReset(f)
	case *http2.WindowUpdateFrame:
		return c.onWindowUpdate(f)
	case *http2.PingFrame:
		return c.onPing(f)
	case *http2.PushPromiseFrame:
		return connError(http2.ErrCodeProtocol, "a client must not send PUSH_PROMISE") // §8.4
	}
	// GOAWAY announces that the client opens no more streams; those that are open go
	// on (§6.8). PRIORITY has no meaning any more (§5.3.2), and frames of unknown types
	// are ignored (§5.5).
	return nil
}

// onHeaders begins a stream, or ends its request with trailers (§8.1).
func (c *conn) onHeaders(f *http2.MetaHeadersFrame) error {
	id := f.StreamID
	if s := c.streams[id]; s != nil {
		return s.onTrailers(f)
	}
	switch {
	case id%2 == 0:
		return connError(http2.ErrCodeProtocol, "client stream IDs must be odd") // §5.1.1
	case id <= c.lastStream && c.wasCut(id):
		return nil
	case c.wasSkipped(id):
		return connError(http2.ErrCodeProtocol, "stream IDs must increase") // §5.1.1
	case id <= c.lastStream:
		return connError(http2.ErrCodeStreamClosed, "HEADERS on a closed stream") // §5.1, closed
	}
	c.opened(id, c.lastStream)
	c.lastStream = id
	switch {
	case c.leaving == left:
		return nil // §6.8: it was opened before the client knew, and may be repeated elsewhere
	case uint32(len(c.streams)) >= c.server.StreamsMax:
		return streamError(id, http2.ErrCodeRefusedStream) // §5.1.2
	}
	c.lastServed = id
	return c.open(f)
}

// onData passes on what a client sends on a stream, as far as the windows allow (§6.9).
// All that the frame holds counts, its padding included.
func (c *conn) onData(f *http2.DataFrame) error {
	size := int32(f.Length)
	if size > c.recvWindow {
		return connError(http2.ErrCodeFlowControl, "DATA exceeds the connection's flow-control window")
	}
	c.recvWindow -= size
	c.refillWindow()
	s := c.streams[f.StreamID]
	switch {
	case s == nil && f.StreamID > c.lastStream:
		return connError(http2.ErrCodeProtocol, "DATA on a stream that is not open") // §5.1, idle
	case s == nil && c.wasCut(f.StreamID):
		return nil
	case s == nil || s.ended:
		return streamError(f.StreamID, http2.ErrCodeStreamClosed) // §5.1, half-closed (remote) and closed
	case size > s.recvWindow:
		return streamError(f.StreamID, http2.ErrCodeFlowControl)
	}
	s.recvWindow -= size
	return s.receive(f.Data(), f.StreamEnded())
}

// refillWindow lets the client go on. The connection's window doesn't wait for handlers,
// or a slow one would stop all others; the streams' windows do (stream.go).
func (c *conn) refillWindow() {
	if missing := c.server.Window - c.recvWindow; missing >= c.server.Window/4 {
		c.control.WriteWindowUpdate(0, uint32(missing))
		c.recvWindow += missing
	}
}

// onReset ends a stream that the client isn't interested in any more (§6.4).
func (c *conn) onReset(f *http2.RSTStreamFrame) error {
	if f.StreamID > c.lastStream {
		return connError(http2.ErrCodeProtocol, "RST_STREAM for a stream that is not open")
	}
	if s := c.streams[f.StreamID]; s != nil {
		s.abort()
	}
	return nil
}

// onSettings takes what the client wants, and says so (§6.5.3).
func (c *conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := f.ForeachSetting(func(setting http2.Setting) error {
		if err := setting.Valid(); err != nil {
			return connError(http2.ErrCode(err.(http2.ConnectionError)), "invalid setting "+setting.String()) // §6.5.2
		}
		return c.adopt(setting)
	})
	if err == nil {
		c.control.WriteSettingsAck()
		c.fill() // after that: some clients hold to the old windows until they have read it
	}
	return err
}

// onWindowUpdate lets the server send more, on a stream or on all of them (§6.9.1).
func (c *conn) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	more := int64(f.Increment)
	if f.StreamID == 0 {
		if c.sendWindow += more; c.sendWindow > windowMax {
			return connError(http2.ErrCodeFlowControl, "the connection's window exceeds 2^31-1")
		}
		c.fill()
		return nil
	}
	s := c.streams[f.StreamID]
	switch {
	case s == nil && f.StreamID > c.lastStream:
		return connError(http2.ErrCodeProtocol, "WINDOW_UPDATE for a stream that is not open") // §5.1, idle
	case s == nil:
		return nil // §5.1: it may cross the stream's end
	case s.sendWindow+more > windowMax:
		return streamError(f.StreamID, http2.ErrCodeFlowControl)
	}
	s.sendWindow += more
	c.enlist(s)
	c.fill()
	return nil
}

// end gives everything back that the connection holds.
func (c *conn) end() {
	c.mu.Lock()
	c.closed = true
	for _, s := range c.streams {
		s.abort()
	}
	c.pings.stop()
	c.timeouts.stop()
	c.calmer.Signal()
	c.mu.Unlock()
	c.cancel()
	c.socket.Close()
	if c.server.Stats != nil {
		c.server.Stats.HandleConn(c.ctx, &stats.ConnEnd{})
	}
}
