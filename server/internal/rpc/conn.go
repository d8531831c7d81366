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

// conn is a client's HTTP/2 connection. This file implements its lifecycle: the handshake, the handling of each frame,
// and the teardown. Section numbers refer to RFC 9113.
//
// One goroutine, the reader, reads frames. Any goroutine with data to send appends complete frames to the sender and
// flushes it (sender.go), so there is no permanent writer goroutine.
//
// Invariants:
//  1. streams contains the streams that are open or half-closed (§5.1). Any other stream is closed if its ID is at most
//     lastStream, and idle otherwise.
//  2. abandoned counts the handlers that still run for closed streams, and abandonedDirect counts such direct calls.
type conn struct {
	server *Server
	socket net.Conn
	client Client
	peer   peer.Peer
	// ctx is canceled when the connection closes. The context of each call derives from it.
	ctx    context.Context
	cancel context.CancelFunc

	in     *bufio.Reader // this field and the next four are used only by the reader
	frames *http2.Framer
	short  shortHeader
	whole  *call // a direct call to begin after conn.mu is released
	begun  bool  // a direct call has begun since the last call of server.Flush

	mu sync.Mutex // guards the following fields, and the streams
	sender
	pings      pings
	timeouts   timeouts
	headers    headerCache
	streams    map[uint32]*stream
	lastStream uint32
	closedStreams
	lastServed uint32 // highest accepted stream ID, which GOAWAY reports (§6.8)
	recvWindow int32  // connection-level receive window, in bytes
	abandoned  int
	handlers   atomic.Int32 // number of running handlers
	calmer     sync.Cond    // wakes the reader when isBusy may have become false
	leaving    leaving
	closed     bool // nothing more is sent

	abandonedDirect int
}

const (
	readBufferBytes = 32 << 10
	// initialWindow is each window's size before it is changed (§6.9.2).
	initialWindow = 1<<16 - 1
	// abandonedMax is the number of handlers that may still run for reset streams before the server stops reading from
	// the client. A client that opens and resets streams therefore costs no more than a client that waits for its
	// responses (CVE-2023-44487).
	abandonedMax = 250
	// abandonedDirectMax is the same limit for direct calls. Unlike handlers, they cannot be canceled, and wait for the
	// cluster, which may take seconds. The limit is higher because they are cheap, and because the client may need the
	// connection to renew its leases.
	abandonedDirectMax = 10_000
	// settingsMax limits the entries of a SETTINGS frame, because each entry can change every open stream. HTTP/2 defines
	// fewer than ten settings.
	settingsMax = 100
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

// queueSettings queues the server's SETTINGS. It runs before the connection is added to the server, so that no GOAWAY
// can precede them.
func (c *conn) queueSettings() {
	var settings []http2.Setting
	if c.server.StreamsMax <= streamMax {
		settings = append(settings, http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: c.server.StreamsMax})
	}
	c.control.WriteSettings(append(settings,
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: uint32(c.server.Window)},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: c.server.HeaderBytesMax})...)
	c.refillWindow() // no setting controls the connection's window (§6.9.2)
}

// connectionError closes the connection with a GOAWAY frame that contains the reason (§5.4.1).
type connectionError struct {
	code   http2.ErrCode
	reason string
}

func (e *connectionError) Error() string { return fmt.Sprintf("%v: %s", e.code, e.reason) }

func connError(code http2.ErrCode, reason string) error { return &connectionError{code, reason} }

// streamError returns an error that resets one stream (§5.4.2).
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

// greet exchanges the connection prefaces (§3.4). The client sends a fixed string, and each side's first frame is
// SETTINGS.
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

// input is the reader's view of the socket. Before each read, which may block, it flushes in one write the output that
// the frames read so far have produced.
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

// takeFrame reads and handles one frame. It returns an error only if the connection must close.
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
	if bad, ok := errors.AsType[http2.StreamError](err); ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.resetStream(bad.StreamID, bad.Code)
		return nil
	}
	return err
}

// awaitCalm applies backpressure: it blocks the reader while the client has too much unread output or too many
// abandoned calls (see isBusy).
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

// badFrame converts an error of the framer to a connection or stream error. The framer validates sizes, flags, padding,
// and the order of HEADERS and CONTINUATION (§4, §6).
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
		c.lastStream = max(c.lastStream, bad.StreamID) // a malformed request also consumes its stream ID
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
	// Other frames need no action. A client's GOAWAY does not affect open streams (§6.8), PRIORITY is deprecated
	// (§5.3.2), and unknown frame types are ignored (§5.5).
	return nil
}

// onHeaders opens a stream, or ends an open stream's request with trailers (§8.1).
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
		return nil // §6.8: the stream crossed the final GOAWAY, and the client may retry it elsewhere
	case uint32(len(c.streams)) >= c.server.StreamsMax:
		return streamError(id, http2.ErrCodeRefusedStream) // §5.1.2
	}
	c.lastServed = id
	return c.open(f)
}

// onData enforces flow control and passes the data to its stream (§6.9). The whole payload counts against the windows,
// including padding.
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

// refillWindow replenishes the connection's receive window. Unlike a stream's window (stream.go), it does not wait for
// handlers to read, because one slow handler would then block all streams.
func (c *conn) refillWindow() {
	if missing := c.server.Window - c.recvWindow; missing >= c.server.Window/4 {
		c.control.WriteWindowUpdate(0, uint32(missing))
		c.recvWindow += missing
	}
}

// onReset aborts a stream that the client has canceled (§6.4).
func (c *conn) onReset(f *http2.RSTStreamFrame) error {
	if f.StreamID > c.lastStream {
		return connError(http2.ErrCodeProtocol, "RST_STREAM for a stream that is not open")
	}
	if s := c.streams[f.StreamID]; s != nil {
		s.abort()
	}
	return nil
}

// onSettings applies and acknowledges the client's settings (§6.5.3).
func (c *conn) onSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		return nil
	}
	if f.NumSettings() > settingsMax {
		return connError(http2.ErrCodeEnhanceYourCalm, fmt.Sprintf("SETTINGS has more than %d entries", settingsMax))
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
		c.fill() // after the acknowledgement: until then, some clients enforce the old windows
	}
	return err
}

// onWindowUpdate enlarges the send window of a stream or of the connection (§6.9.1).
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
		return nil // §5.1: the update may cross the frame that closed the stream
	case s.sendWindow+more > windowMax:
		return streamError(f.StreamID, http2.ErrCodeFlowControl)
	}
	s.sendWindow += more
	c.enlist(s)
	c.fill()
	return nil
}

// end aborts all streams, closes the socket and releases the connection's resources.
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
