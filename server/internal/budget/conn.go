package budget

import (
	"context"
	"net"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// Conn is a client connection's part of one Budget. The zero value is ready for use.
type Conn struct {
	// OwnServer is set, before the first request, if package rpc serves the connection. That server
	// frees every buffer and drops stalled streams. grpc-go and net/http do neither reliably.
	OwnServer bool
	// Sending counts the streams that are sending a message, by StreamKind, unless OwnServer is set.
	Sending [kinds]atomic.Int32

	// Writes is the connection's share of the member's writes.
	Writes replica.Flow
	// Proven is the user whose password the connection's last login has presented, or nil.
	Proven atomic.Pointer[auth.User]
	// Login is the last valid token that the connection has presented, or nil. It only names the user in diagnostics.
	Login atomic.Pointer[Login]
	// Stranding is the channel of the last stranding in which the member refused the connection a read or a wait.
	Stranding atomic.Value
	// Remote is the client's address, or nil. It is set before the first request.
	Remote   net.Addr
	Accounts activity.Conn

	scans, hashes semaphore

	accounts [lanes]account
	watches  atomic.Int32           // open streams of Events
	budget   atomic.Pointer[Budget] // nil before the first of those streams

	mu     sync.Mutex
	unsent map[Response]unsent
	closed bool
}

// unsent describes a response that waits for the client.
type unsent struct {
	kind  Kind
	since time.Time
}

// Login is a token with its user.
type Login struct{ Token, User string }

// Response holds memory until it is sent.
type Response interface {
	// Release returns the memory. It may be called more than once, by any goroutine.
	Release()
}

// AddUnsent registers a response that was handed to grpc-go or net/http, for Close to release.
// grpc-go drops the buffers of a broken connection without freeing them.
func (c *Conn) AddUnsent(r Response, kind Kind) {
	c.mu.Lock()
	closed := c.closed
	if !closed {
		if c.unsent == nil {
			c.unsent = map[Response]unsent{}
		}
		c.unsent[r] = unsent{kind, time.Now()}
	}
	c.mu.Unlock()
	if closed {
		r.Release()
	}
}

// RemoveUnsent undoes AddUnsent.
func (c *Conn) RemoveUnsent(r Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.unsent, r)
}

// Unsent reports whether anything of that kind waits for the client, and how long the oldest response has waited,
// unless OwnServer is set.
func (c *Conn) Unsent(kind Kind) (waited time.Duration, found bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, u := range c.unsent {
		if u.kind == kind {
			waited, found = max(waited, time.Since(u.since)), true
		}
	}
	return waited, found || c.Sending[kind].Load() > 0
}

// Close releases the accounts and unsent responses of a connection that has ended.
func (c *Conn) Close() {
	c.Accounts.Close()
	c.mu.Lock()
	responses := c.unsent
	c.unsent, c.closed = nil, true
	c.mu.Unlock()
	for r := range responses {
		r.Release()
	}
}

// Scan waits until the connection may run another long read. Its reads leave one CPU free, unless the process has only
// one, because all other goroutines would queue behind them. Unless Scan fails, the caller must call done.
// A nil Conn has no limit.
func (c *Conn) Scan(ctx context.Context) (done func(), err error) {
	if c == nil {
		return func() {}, nil
	}
	return c.scans.acquire(ctx, max(runtime.GOMAXPROCS(0)-1, 1))
}

// Hash waits until the connection may queue for one of the member's slots for hashing passwords. A connection queues for no
// more slots than there are, so the connections take turns. The results are those of Scan.
func (c *Conn) Hash(ctx context.Context, slots int) (done func(), err error) {
	if c == nil {
		return func() {}, nil
	}
	return c.hashes.acquire(ctx, slots)
}

// semaphore takes its size from the first call of acquire.
type semaphore struct {
	once sync.Once
	held chan struct{}
}

func (s *semaphore) acquire(ctx context.Context, size int) (release func(), err error) {
	s.once.Do(func() { s.held = make(chan struct{}, size) })
	defer activity.TraceOf(ctx).Time(activity.Queue, stopwatch.Start())
	select {
	case s.held <- struct{}{}:
		return func() { <-s.held }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Addr is the local address of a connection, with its Conn. The local address is the only value of a
// socket that package rpc, grpc-go and net/http all pass on to their handlers.
type Addr struct {
	net.Addr
	Conn *Conn
}

// ConnOf returns the connection on which a request came, or nil.
func ConnOf(ctx context.Context) *Conn {
	if p, ok := peer.FromContext(ctx); ok {
		if a, ok := p.LocalAddr.(*Addr); ok {
			return a.Conn
		}
	}
	if a, ok := ctx.Value(http.LocalAddrContextKey).(*Addr); ok {
		return a.Conn
	}
	return nil
}

// FlowOf returns the flow of the connection on which a request came, or nil.
func FlowOf(ctx context.Context) *replica.Flow {
	if c := ConnOf(ctx); c != nil {
		return &c.Writes
	}
	return nil
}
