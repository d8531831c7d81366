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

// Options are a server's settings. All must be set, except where a zero value has
// a meaning.
type Options struct {
	// Codec may also implement Appender.
	Codec encoding.CodecV2
	// Unary and Stream are around every handler; nil: none.
	Unary  grpc.UnaryServerInterceptor
	Stream grpc.StreamServerInterceptor
	// Begun is called when direct calls have begun that came together. It must not wait; nil: nobody
	// wants to know.
	Begun func()
	// Stats hears of connections and calls; nil: nobody does.
	Stats stats.Handler
	Log   *slog.Logger

	// MessageBytesMax limits a message that a client sends, before and after it is
	// decompressed, and HeaderBytesMax a request's header.
	MessageBytesMax int
	HeaderBytesMax  uint32
	// StreamsMax limits the streams that a client has open on one connection. A limit above 2^31-1
	// is not announced: stream IDs run out first, and OkHttp reads such a value as negative.
	StreamsMax uint32
	// Window is how many bytes a client may send ahead of the handlers that read
	// them: on a connection, and on each of its streams.
	Window int32

	// HandshakeTimeout limits the time until a client has sent its settings.
	HandshakeTimeout time.Duration
	// PingMinTime is the shortest time between a client's pings; a client that pings
	// more often is disconnected.
	PingMinTime time.Duration
	// The server pings a client that has sent nothing for PingInterval (0: it doesn't), and
	// disconnects it if it stays silent for PingTimeout (0: it may).
	PingInterval, PingTimeout time.Duration
	// StallTimeout is for how long a client may take nothing of a stream's queued data,
	// which holds memory; 0: for ever.
	StallTimeout time.Duration
	// KeepStalled reports whether a stream with that path may stay after StallTimeout. It is asked again
	// for as long as the stall lasts; nil: no stream stays.
	KeepStalled func(socket net.Conn, path string) bool
}

// Server serves gRPC, and HTTP beside it, on connections that speak HTTP/2.
type Server struct {
	Options
	methods map[string]*method // by path; complete before the first connection
	info    map[string]grpc.ServiceInfo

	mu      sync.Mutex
	conns   map[*conn]struct{}
	leaving bool // GracefulStop or Stop was called
	running sync.WaitGroup

	// Connections with direct calls that are ready (direct.go).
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

// Client says who is at the other end of a connection, and what it may reach.
type Client struct {
	// Auth is what the handshake has proved: credentials.TLSInfo for TLS.
	Auth credentials.AuthInfo
	// Web serves the streams that aren't gRPC's; nil: they are refused.
	Web http.Handler
	// FrequentPings lets the client ping more often than Options.PingMinTime, up to FloodPings times a second.
	FrequentPings bool
	// Disconnected, if set, is called before the server closes the connection because the client has exceeded a
	// limit or violated the protocol. The reason contains no text of the client's.
	Disconnected func(reason string)
}

// Serve serves a connection until it ends, and closes it.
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

// each calls f for all connections and takes no further ones.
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

// GracefulStop asks all clients to leave and returns when they have. Calls that
// have begun are answered.
func (s *Server) GracefulStop() {
	s.each((*conn).leave)
	s.running.Wait()
}

// Stop disconnects all clients. The contexts of their calls end; Stop doesn't wait
// for the handlers.
func (s *Server) Stop() {
	s.each((*conn).disconnect)
	s.running.Wait()
}

// context returns the context that all calls of a connection share.
func (s *Server) connContext(c *conn) (context.Context, context.CancelFunc) {
	ctx := context.Background()
	if s.Stats != nil {
		ctx = s.Stats.TagConn(ctx, &stats.ConnTagInfo{RemoteAddr: c.peer.Addr, LocalAddr: c.peer.LocalAddr})
		s.Stats.HandleConn(ctx, &stats.ConnBegin{})
	}
	return context.WithCancel(ctx)
}
