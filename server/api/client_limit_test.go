package api

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/peer"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/waitlimit"
)

// from returns the context of a request from an address.
func from(ctx context.Context, address string) context.Context {
	a, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		panic(err)
	}
	return peer.NewContext(ctx, &peer.Peer{Addr: a})
}

// eachTransport runs a test with the contexts of two connections from one host.
func eachTransport(t *testing.T, test func(t *testing.T, conn, otherConn context.Context)) {
	first, second := &budget.Addr{Conn: new(budget.Conn)}, &budget.Addr{Conn: new(budget.Conn)}
	t.Run("Unix socket", func(t *testing.T) {
		unnamed := &net.UnixAddr{Net: "unix", Name: "@"}
		over := func(local net.Addr) context.Context {
			return peer.NewContext(bg, &peer.Peer{Addr: unnamed, LocalAddr: local})
		}
		test(t, over(first), over(second))
	})
	t.Run("gateway", func(t *testing.T) {
		test(t, context.WithValue(bg, http.LocalAddrContextKey, first), context.WithValue(bg, http.LocalAddrContextKey, second))
	})
	t.Run("another program's listener", func(t *testing.T) { test(t, from(bg, "10.0.0.1:1000"), from(bg, "10.0.0.1:1001")) })
}

// Only an attempt that continues a wait is delayed.
func TestWaitsBelongToOneConnection(t *testing.T) {
	eachTransport(t, func(t *testing.T, conn, otherConn context.Context) {
		synctest.Test(t, func(t *testing.T) {
			l := waitlimit.New(time.Second)
			delay := func(ctx context.Context) time.Duration {
				began := time.Now()
				_, _ = l.Login(ctx, func(context.Context) (any, error) { return nil, errDraining })
				return time.Since(began)
			}
			delay(conn)
			time.Sleep(time.Millisecond)
			if delay(otherConn) != 0 {
				t.Error("another connection's first attempt continues a wait")
			}
			if delay(conn) == 0 {
				t.Error("the second attempt begins a new wait")
			}
		})
	})
}

// The watchers of one connection's streams count together. One too many is
// refused, and its stream goes on. A cancelled watcher and the end of a stream
// free a place. Other connections have their own count.
func TestWatchersPerConnectionAreBounded(t *testing.T) { eachTransport(t, testWatchersPerConnection) }

func testWatchersPerConnection(t *testing.T, conn, otherConn context.Context) {
	s := newTester(t, func(b *fakeBackend) { b.limits.WatchersMax = 2 })
	defer close(s.b.stopped)
	open := func(conn context.Context) *fakeWatch {
		w := newFakeWatch(t)
		w.ctx, w.end = context.WithCancelCause(conn)
		w.serve(s.svc)
		return w
	}
	create := func(w *fakeWatch) *pb.WatchResponse {
		t.Helper()
		w.create(&pb.WatchCreateRequest{Key: []byte("a")})
		return w.next()
	}
	refused := func(r *pb.WatchResponse) bool {
		return r.Created && r.Canceled && r.WatchId == -1 && r.CancelReason == rpctypes.ErrGRPCRequestTooManyRequests.Error()
	}
	one, two, other := open(conn), open(conn), open(otherConn)
	first := create(one)
	if r := create(two); first.Canceled || r.Canceled {
		t.Fatalf("within the bound: %v, %v", first, r)
	}
	for range 3 {
		if r := create(one); !refused(r) {
			t.Fatalf("the third watcher: %v", r)
		}
	}
	if r := create(other); r.Canceled {
		t.Errorf("on another connection: %v", r)
	}
	one.requests <- &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: first.WatchId}}}
	if r := one.next(); !r.Canceled {
		t.Fatalf("cancelled: %v", r)
	}
	if r := create(one); r.Canceled {
		t.Errorf("after one was cancelled: %v", r)
	}
	two.end(nil)
	_ = two.ended()
	if r := create(one); r.Canceled {
		t.Errorf("after a stream ended: %v", r)
	}
	if r := create(one); !refused(r) {
		t.Errorf("and one too many: %v", r)
	}
}

// slowHub is a backend whose hub, like that of a busy member, handles a create request only when released.
type slowHub struct {
	Backend
	release chan struct{}
}

type slowStream struct {
	WatchStream
	release chan struct{}
}

func (b slowHub) OpenWatch(sink func([]mvcc.WatchResponse)) WatchStream {
	return slowStream{b.Backend.OpenWatch(sink), b.release}
}

func (s slowStream) Create(r mvcc.WatchRequest, session auth.Session) {
	go func() {
		<-s.release
		s.WatchStream.Create(r, session)
	}()
}

func TestRefusedWatchKeepsItsPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t, func(b *fakeBackend) { b.limits.WatchersMax = 1 })
		defer close(s.b.stopped)
		hub := slowHub{s.b, make(chan struct{})}
		w := openWatch(t, NewService(hub))
		w.create(&pb.WatchCreateRequest{Key: []byte("a"), WatchId: 1})
		w.create(&pb.WatchCreateRequest{Key: []byte("b"), WatchId: 2})
		synctest.Wait()
		close(hub.release)
		if first, second := w.next(), w.next(); first.WatchId != 1 || first.Canceled || !second.Canceled {
			t.Errorf("got %v and then %v, want a confirmation and then a refusal", first, second)
		}
	})
}

// A user, or without users a machine, may have so many requests in progress.
func TestRequestsPerClientAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newTester(t, func(b *fakeBackend) { b.limits.RequestsMax = 2 })
		guard := NewGuard(s.b)
		release := make(chan struct{})
		ask := func(ctx context.Context, wait bool) error {
			_, err := guard.Unary(ctx, &pb.StatusRequest{}, &grpc.UnaryServerInfo{FullMethod: pb.Maintenance_Status_FullMethodName},
				func(context.Context, any) (any, error) {
					if wait {
						<-release
					}
					return nil, nil
				})
			return err
		}
		here, there := from(t.Context(), "10.0.0.1:1000"), from(t.Context(), "10.0.0.2:1000")
		for range 2 {
			go func() { _ = ask(here, true) }()
		}
		synctest.Wait()
		if err := ask(from(t.Context(), "10.0.0.1:1001"), false); err != rpctypes.ErrGRPCRequestTooManyRequests {
			t.Errorf("the third from a machine: %v", err)
		}
		if err := ask(there, false); err != nil {
			t.Errorf("from another machine: %v", err)
		}
		close(release)
		synctest.Wait()
		if err := ask(here, false); err != nil {
			t.Errorf("after the two: %v", err)
		}
		if len(guard.requests.counts) != 0 {
			t.Errorf("%v is still counted", guard.requests.counts)
		}
		release = make(chan struct{})
		s.authOn()
		for range 2 {
			go func() { _ = ask(from(as("eve"), "10.0.0.1:1000"), true) }()
		}
		synctest.Wait()
		if err := ask(from(as("eve"), "10.0.0.2:1000"), false); err != rpctypes.ErrGRPCRequestTooManyRequests {
			t.Errorf("the third of a user: %v", err)
		}
		if err := ask(from(as("root"), "10.0.0.1:1000"), false); err != nil {
			t.Errorf("of another user: %v", err)
		}
		close(release)
	})
}
