package rpc

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/stats"
)

// Options configures a Server. Every field must be set, unless its comment gives a meaning for the zero value.
type Options struct {
	// Codec may also implement Appender.
	Codec encoding.CodecV2
	// Unary and Stream are the interceptors of all handlers. They may be nil.
	Unary  grpc.UnaryServerInterceptor
	Stream grpc.StreamServerInterceptor
	// Flush, if not nil, is called after a batch of direct calls has begun. It must not block.
	Flush func()
	// Stats, if not nil, receives events about connections and calls.
	Stats stats.Handler
	Log   *slog.Logger

	// MessageBytesMax limits the size of a received message, before and after decompression. HeaderBytesMax limits the
	// size of a request's headers.
	MessageBytesMax int
	HeaderBytesMax  uint32
	// StreamsMax limits the streams that a client has open on one connection. A limit above 2^31-1
	// is not announced: stream IDs run out first, and OkHttp reads such a value as negative.
	StreamsMax uint32
	// Window is the receive window of each connection and each stream, in bytes.
	Window int32

	// HandshakeTimeout limits the time for a client to send its preface and SETTINGS, and to finish a header.
	HandshakeTimeout time.Duration
	// PingMinTime is the shortest time between a client's pings; a client that pings
	// more often is disconnected.
	PingMinTime time.Duration
	// The server pings a client that has been silent for PingInterval, and disconnects it after a further PingTimeout
	// of silence. A PingInterval of 0 disables pings, and a PingTimeout of 0 disables the disconnection.
	PingInterval, PingTimeout time.Duration
	// StallTimeout is how long a stream's queued data, which holds memory, may make no progress before the stream is
	// reset. 0 means no limit.
	StallTimeout time.Duration
	// KeepStalled reports whether to keep a stream with the given path after StallTimeout. It is called repeatedly
	// while the stall lasts. If it is nil, every stalled stream is reset.
	KeepStalled func(socket net.Conn, path string) bool
	// DropSlow reports whether to reset a stream that makes progress, but has had the same data queued for StallTimeout.
	// It is called repeatedly until that data is sent. If it is nil, a slow stream is kept.
	DropSlow func(socket net.Conn, path string) bool
}

// Server serves gRPC and plain HTTP on HTTP/2 connections.
type Server struct {
	Options
	methods map[string]*method // by path; read-only after the first connection
	info    map[string]grpc.ServiceInfo

	mu      sync.Mutex
	conns   map[*conn]struct{}
	leaving bool // GracefulStop or Stop was called
	running sync.WaitGroup

	// Connections with direct calls that are ready (direct_call.go).
	readyMu  sync.Mutex
	ready    []*conn
	anyReady atomic.Bool

	bulkLent chan struct{} // an element for each bulk buffer in use (bulk.go)
}

var _ grpc.ServiceRegistrar = (*Server)(nil)

// New returns a server without services.
func New(o Options) *Server {
	return &Server{
		Options: o, methods: map[string]*method{}, info: map[string]grpc.ServiceInfo{}, conns: map[*conn]struct{}{},
		bulkLent: make(chan struct{}, bulkBuffersMax),
	}
}

// Client describes the other end of a connection, and what it may access.
type Client struct {
	// Auth is the result of the handshake, such as credentials.TLSInfo.
	Auth credentials.AuthInfo
	// Web serves requests other than gRPC. If it is nil, they are rejected.
	Web http.Handler
	// FrequentPings lets the client ping more often than Options.PingMinTime, up to FloodPings times a second.
	FrequentPings bool
	// Disconnected, if not nil, is called before the server closes the connection because the client has exceeded a
	// limit or violated the protocol. The reason contains no client-supplied text.
	Disconnected func(reason string)
}

// Serve serves a connection until it ends, and then closes the socket.
func (s *Server) Serve(socket net.Conn, client Client) {
	c := newConn(s, socket, client)
	if !s.add(c) {
		socket.Close()
		return
	}
	defer s.remove(c)
	c.serve()
}

func (s *Server) add(c *conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return false
	}
	s.conns[c] = struct{}{}
	s.running.Add(1)
	return true
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	delete(s.conns, c)
	s.mu.Unlock()
	s.running.Done()
}

// each stops accepting connections, and calls f for each existing connection.
func (s *Server) each(f func(*conn)) {
	s.mu.Lock()
	s.leaving = true
	s.mu.Unlock()
	for _, c := range s.all() {
		f(c)
	}
}

func (s *Server) all() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.conns))
}

// GracefulStop sends GOAWAY to all clients, and waits until their connections are closed. Calls in progress complete
// normally.
func (s *Server) GracefulStop() {
	s.each((*conn).leave)
	s.running.Wait()
}

// Stop closes all connections and cancels the contexts of their calls. It does not wait for the handlers.
func (s *Server) Stop() {
	s.each((*conn).disconnect)
	s.running.Wait()
}

// connContext returns the context that all calls of a connection share.
func (s *Server) connContext(c *conn) (context.Context, context.CancelFunc) {
	ctx := context.Background()
	if s.Stats != nil {
		ctx = s.Stats.TagConn(ctx, &stats.ConnTagInfo{RemoteAddr: c.peer.Addr, LocalAddr: c.peer.LocalAddr})
		s.Stats.HandleConn(ctx, &stats.ConnBegin{})
	}
	return context.WithCancel(ctx)
}
