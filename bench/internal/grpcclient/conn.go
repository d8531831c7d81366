package grpcclient

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// Options has the server's address and the client's credentials.
type Options struct {
	Network string      // "" is tcp; unix for a socket in the file system
	Address string      // host:port, or a path
	TLS     *tls.Config // nil for cleartext
	Token   string      // proves to etcd who calls; "" for none
}

// Receiver receives the messages and the end of a call, on the connection's reading goroutine. It must not block, and
// may start calls.
type Receiver interface {
	// Message is called for each message of the server. The bytes are valid until it returns.
	Message([]byte)
	// End is the last call. Its argument is nil if the server's status is OK. Errors with a status are those of grpc/status.
	End(error)
}

// PieceReceiver is a Receiver that gets an answer's bytes as they come, with the prefixes of its messages, and no Message.
// So an answer of any size needs no memory. The bytes are valid until Piece returns.
type PieceReceiver interface {
	Receiver
	Piece([]byte)
}

const (
	receiveWindow = 1 << 30   // bytes that the server may send unasked, to a stream and in all
	ourFrameMax   = 16 << 10  // the protocol's least: servers needn't send larger ones
	readBuffer    = 64 << 10  // what one system call may read
	firstWindow   = 65535     // of the server, until it says something else (RFC 9113 §6.9.2)
	streamIDMax   = 1<<31 - 1 // the last one that a client can use
	preface       = http2.ClientPreface
	headerTable   = uint32(4 << 10) // bytes of the table for compressed headers, on both sides
)

// Conn is a connection. Its methods may be called from several goroutines.
type Conn struct {
	options Options
	net     net.Conn
	in      *bufio.Reader
	frames  *http2.Framer // reads; only the reading goroutine uses it
	replies *hpack.Decoder
	heard   headers // of the frame that is being read
	wake    chan struct{}
	done    chan struct{} // closed when the connection is

	sending sync.Mutex // held by the goroutine that writes to the socket; it stands before mu
	sent    []byte     // what that one has taken from out, to be used again

	mu       sync.Mutex
	out      buffer        // frames that nobody sends yet
	framer   *http2.Framer // appends to out
	requests requestHeaders
	streams  map[uint32]*Stream
	nextID   uint32
	window   int64 // bytes of data that the server still takes, in all
	ofStream int64 // the same for a new stream
	frameMax int   // the largest frame that the server takes
	limit    uint32
	waiting  []*Stream // for a free stream, in order
	blocked  []*Stream // have data that no window allows
	free     []*Stream // ended
	received int64     // bytes of data since the server was last allowed more
	ended    error     // no new call is possible
}

// buffer is written to by a framer.
type buffer struct{ bytes []byte }

func (b *buffer) Write(p []byte) (int, error) {
	b.bytes = append(b.bytes, p...)
	return len(p), nil
}

// Dial opens a connection. If the server doesn't speak HTTP/2, only the first calls fail.
func Dial(ctx context.Context, o Options) (*Conn, error) {
	if o.Network == "" {
		o.Network = "tcp"
	}
	raw, err := (&net.Dialer{}).DialContext(ctx, o.Network, o.Address)
	if err != nil {
		return nil, err
	}
	if o.TLS != nil {
		if raw, err = handshake(ctx, raw, o); err != nil {
			return nil, err
		}
	}
	raw = socket.New(raw)
	c := &Conn{
		options: o, net: raw, in: bufio.NewReaderSize(raw, readBuffer), wake: make(chan struct{}, 1), done: make(chan struct{}),
		streams: map[uint32]*Stream{}, nextID: 1, window: firstWindow, ofStream: firstWindow, frameMax: 16 << 10, limit: 1<<32 - 1,
	}
	c.frames = http2.NewFramer(nil, c.in)
	c.frames.SetReuseFrames()
	c.frames.SetMaxReadFrameSize(ourFrameMax)
	c.replies = hpack.NewDecoder(headerTable, c.heard.field)
	c.framer = http2.NewFramer(&c.out, nil)
	c.requests.init(o)
	c.out.bytes = append(c.out.bytes, preface...)
	err = errors.Join(
		c.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: receiveWindow}, http2.Setting{ID: http2.SettingEnablePush}),
		c.framer.WriteWindowUpdate(0, receiveWindow-firstWindow))
	if err != nil {
		raw.Close()
		return nil, err
	}
	go c.write()
	go c.read()
	c.Flush()
	return c, nil
}

func handshake(ctx context.Context, raw net.Conn, o Options) (net.Conn, error) {
	config := o.TLS.Clone()
	config.NextProtos = []string{http2.NextProtoTLS}
	if host, _, err := net.SplitHostPort(o.Address); err == nil && config.ServerName == "" {
		config.ServerName = host
	}
	secured := tls.Client(raw, config)
	err := secured.HandshakeContext(ctx)
	if err == nil && secured.ConnectionState().NegotiatedProtocol != http2.NextProtoTLS {
		err = errors.New("the server doesn't speak HTTP/2 over TLS")
	}
	if err != nil {
		raw.Close()
		return nil, err
	}
	return secured, nil
}

// Flush sends the calls that were started since the last Flush. It doesn't wait.
func (c *Conn) Flush() {
	select {
	case c.wake <- struct{}{}:
	default: // the writing goroutine hasn't looked yet
	}
}

// write sends the flushed frames, and the frames that the reading goroutine couldn't send.
func (c *Conn) write() {
	for {
		select {
		case <-c.wake:
		case <-c.done:
			return
		}
		var err error
		c.sending.Lock()
		if frames := c.gathered(); len(frames) > 0 {
			_, err = c.net.Write(frames)
		}
		c.sending.Unlock()
		if err != nil {
			c.fail(c.explain(err))
			return
		}
	}
}

// sendNow sends the queued frames from the reading goroutine, and never waits for a server that doesn't read. The
// writing goroutine sends the bytes that the socket doesn't accept at once, and all frames while it is already writing.
func (c *Conn) sendNow() {
	if !c.sending.TryLock() {
		c.Flush()
		return
	}
	defer c.sending.Unlock()
	frames := c.gathered()
	if n := socket.WriteNow(c.net, frames); n < len(frames) {
		c.mu.Lock()
		c.out.bytes, c.sent = append(frames[n:], c.out.bytes...), c.out.bytes
		c.mu.Unlock()
		c.Flush()
	}
}

// gathered takes all frames that are to be sent. They are valid until the next call.
func (c *Conn) gathered() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out.bytes, c.sent = c.sent[:0], c.out.bytes
	return c.sent
}

// Close ends the connection, and calls that are outstanding with it.
func (c *Conn) Close() { c.fail(net.ErrClosed) }

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Err returns the error that prevents new calls, or nil.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ended
}

// fail ends the connection. Each call hears the reason.
func (c *Conn) fail(reason error) {
	c.mu.Lock()
	select {
	case <-c.done:
		c.mu.Unlock()
		return
	default:
	}
	close(c.done)
	if c.ended == nil {
		c.ended = reason
	}
	left := c.waiting
	for _, s := range c.streams {
		left = append(left, s)
	}
	c.streams, c.waiting, c.blocked = map[uint32]*Stream{}, nil, nil
	c.mu.Unlock()
	c.net.Close()
	for _, s := range left {
		s.receiver.End(reason)
	}
}
