package api

import (
	"context"
	"net"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
)

// perClientLimit limits each client's concurrent use of a resource. An idle client takes no memory.
type perClientLimit struct {
	max int // 0: no limit, and nothing is counted

	mu     sync.Mutex
	counts map[any]int
}

func newPerClientLimit(max int) *perClientLimit {
	return &perClientLimit{max: max, counts: map[any]int{}}
}

// add adjusts a client's count by n and reports whether it is within the limit.
func (l *perClientLimit) add(client any, n int) bool {
	if l.max <= 0 || client == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.counts[client] += n; l.counts[client] == 0 {
		delete(l.counts, client)
		return true
	}
	return l.counts[client] <= l.max
}

type (
	userKey string
	hostKey string
)

// requesterKey identifies a request's client for perClientLimit: by user, or else by host.
func (a authorizer) requesterKey(ctx context.Context) any {
	if c, err := a.caller(ctx, a.backend.Auth()); err == nil && c.Name != "" {
		return userKey(c.Name)
	}
	p, ok := peer.FromContext(ctx)
	if !ok || p.Addr == nil {
		return nil
	}
	host, _, err := net.SplitHostPort(p.Addr.String())
	if err != nil {
		host = p.Addr.String() // a Unix socket
	}
	return hostKey(host)
}

// watcherCount is the number of watchers that one stream adds to its
// connection's count. A watcher counts from the moment its request is read
// until the response that ends it, a refusal or a cancellation, is sent.
type watcherCount struct {
	limit  *perClientLimit
	client any
	shown  *activity.Watches

	mu     sync.Mutex
	count  int
	closed bool
}

// countWatchers begins to count a stream's watchers for its connection.
func (s *Service) countWatchers(conn WatchConn) *watcherCount {
	w := &watcherCount{limit: s.watchers, client: conn, shown: activity.WatchesOf(conn.Context())}
	if id := budget.ConnIDOf(conn.Context()); id != (budget.ConnID{}) {
		w.client = id
	}
	return w
}

// take counts a new watcher, and reports whether it is within the limit. A refused watcher counts until its refusal has
// been sent.
func (w *watcherCount) take() bool { return w.add(1) }

// sent subtracts the watchers that end with the responses.
func (w *watcherCount) sent(responses []mvcc.WatchResponse) {
	for i := range responses {
		if responses[i].Canceled {
			w.add(-1)
		}
		if responses[i].CompactRevision != 0 {
			w.shown.Failed(nil, rpctypes.ErrGRPCCompacted)
		}
	}
}

func (w *watcherCount) add(n int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return false
	}
	w.count += n
	w.shown.Count.Store(int64(w.count))
	return w.limit.add(w.client, n)
}

// close subtracts the stream's remaining watchers.
func (w *watcherCount) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
	w.limit.add(w.client, -w.count)
}
