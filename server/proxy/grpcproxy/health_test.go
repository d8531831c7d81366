package grpcproxy

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/health/clusterpin"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/proxy/steering"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// startLoggedProxy starts a proxy for several members.
func startLoggedProxy(t *testing.T, endpoints ...string) (*clientv3.Client, *proc.Output) {
	log := &proc.Output{}
	p := startProxy(t, "", func(c *Config) { c.Endpoints, c.Log = endpoints, slog.New(slog.NewTextHandler(log, nil)) })
	client := connect(t, p.Addr())
	client.ActiveConnection().Connect() // a proxy without a client suspends its checks
	return client, log
}

// TestCutOffMemberIsLeft: watches, also those that require a leader, keep-alives and writes continue when the member
// that carries them is cut off. Without a quorum, the proxy still serves serializable reads and watches.
func TestCutOffMemberIsLeft(t *testing.T) {
	t.Parallel()
	cluster := servertest.Start(t, 3, func(c *server.Config) { c.HeartbeatMS, c.ElectionMS = 50, 300 })
	c, log := startLoggedProxy(t, cluster.Endpoints()...)
	ctx := testContext(t)
	carrier := func() (found int) {
		poll.Until(t, "a member with a watch", func() bool {
			for found = range 3 {
				if scrape(t, "http://"+cluster.Addr(found)+"/metrics", "etcd_debugging_mvcc_watcher_total") > 0 {
					return true
				}
			}
			return false
		})
		return found
	}
	for round, watchCtx := range []context.Context{ctx, clientv3.WithRequireLeader(ctx)} {
		watchCtx, cancel := context.WithCancel(watchCtx)
		w := &watching{t, c.Watch(watchCtx, "k", clientv3.WithCreatedNotify())}
		w.next()
		lease := must(c.Grant(ctx, 600))(t).ID
		cluster.Partition(carrier())
		poll.Until(t, "the eviction", func() bool { return strings.Count(log.String(), "is unhealthy") > round })
		for i := range 6 {
			must(c.Put(ctx, "k", fmt.Sprint(i)))(t)
			must(c.KeepAliveOnce(ctx, lease))(t)
			w.expect(fmt.Sprint("PUT k=", i))
		}
		cancel()
		cluster.Heal()
		poll.Until(t, "the recovery", func() bool { return strings.Count(log.String(), "healthy again") > round })
	}

	first := must(c.Put(ctx, "last", "1"))(t).Header.Revision
	for i := range 3 {
		must(cluster.Client(i).Get(ctx, "last"))(t)
	}
	cluster.Partition(0)
	cluster.Partition(1)
	poll.Until(t, "the loss of the leader", func() bool {
		_, err := c.Get(clientv3.WithRequireLeader(ctx), "last")
		return err == rpctypes.ErrNoLeader
	})
	if r := <-c.Watch(clientv3.WithRequireLeader(ctx), "last"); r.Err() != rpctypes.ErrNoLeader {
		t.Errorf("a watch that requires a leader gets %v", r.Err())
	}
	must(c.Get(ctx, "last", clientv3.WithSerializable()))(t)
	watch(t, c, "last", clientv3.WithRev(first)).expect("PUT last=1")
}

// stubMember is like a member of etcd with authentication: it has no readiness in the health service, and demands a
// login for its member list. It listens on a Unix socket.
type stubMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedClusterServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedWatchServer
	endpoint string
	hung     atomic.Bool
	liveness stubLiveness
	refusal  atomic.Pointer[error] // of checks
	checks   atomic.Int64
	calls    atomic.Int64 // other than checks
}

func startStubMember(t *testing.T) *stubMember {
	path := filepath.Join(t.TempDir(), "s")
	return serveStubMember(t, "unix://"+path, must(net.Listen("unix", path))(t))
}

func serveStubMember(t *testing.T, endpoint string, l net.Listener, options ...grpc.ServerOption) *stubMember {
	m := &stubMember{endpoint: endpoint}
	m.refusal.Store(&rpctypes.ErrGRPCUserEmpty)
	s := grpc.NewServer(options...)
	m.liveness.member = m
	healthpb.RegisterHealthServer(s, &m.liveness)
	pb.RegisterKVServer(s, m)
	pb.RegisterClusterServer(s, m)
	pb.RegisterLeaseServer(s, m)
	pb.RegisterMaintenanceServer(s, m)
	pb.RegisterWatchServer(s, m)
	go s.Serve(l)
	t.Cleanup(s.Stop)
	return m
}

// stubLiveness is a health service that describes only the process.
type stubLiveness struct {
	healthpb.UnimplementedHealthServer
	member *stubMember
	// If either is set, the process responds although the member is hung.
	busy, leaderless atomic.Bool
	probes           atomic.Int64
}

func (l *stubLiveness) Check(ctx context.Context, r *healthpb.HealthCheckRequest) (*healthpb.HealthCheckResponse, error) {
	switch {
	case r.Service != "":
		return nil, status.Error(codes.NotFound, "unknown service")
	case l.leaderless.Load() && metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey) != nil:
		return nil, rpctypes.ErrGRPCNoLeader
	case l.busy.Load() || l.leaderless.Load():
		l.probes.Add(1)
	default:
		l.member.serve(ctx, &l.probes)
	}
	return &healthpb.HealthCheckResponse{}, ctx.Err()
}

// serve counts a call, and blocks while the member is hung.
func (m *stubMember) serve(ctx context.Context, count *atomic.Int64) {
	count.Add(1)
	for m.hung.Load() && ctx.Err() == nil {
		waiting, cancel := context.WithTimeout(ctx, reconnectPauseMin)
		<-waiting.Done()
		cancel()
	}
}

func (m *stubMember) MemberList(ctx context.Context, _ *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	m.serve(ctx, &m.checks)
	return nil, *m.refusal.Load()
}

func (m *stubMember) Put(ctx context.Context, _ *pb.PutRequest) (*pb.PutResponse, error) {
	m.serve(ctx, &m.calls)
	return &pb.PutResponse{}, nil
}

func (m *stubMember) Txn(ctx context.Context, _ *pb.TxnRequest) (*pb.TxnResponse, error) {
	m.serve(ctx, &m.calls)
	return &pb.TxnResponse{}, nil
}

func (m *stubMember) Range(ctx context.Context, _ *pb.RangeRequest) (*pb.RangeResponse, error) {
	m.serve(ctx, &m.calls)
	return &pb.RangeResponse{}, nil
}

func (m *stubMember) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	m.serve(ctx, &m.calls)
	return &pb.DefragmentResponse{}, nil
}

func (m *stubMember) LeaseKeepAlive(stream keepAliveServer) error {
	return relay(stream, func(r *pb.LeaseKeepAliveRequest) error {
		m.serve(stream.Context(), &m.calls)
		return stream.Send(&pb.LeaseKeepAliveResponse{ID: r.ID, TTL: 5})
	})
}

// Watch ends its first stream with "no leader", and creates the watches of later streams.
func (m *stubMember) Watch(stream grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	if m.calls.Add(1) == 1 {
		return rpctypes.ErrGRPCNoLeader
	}
	return relay(stream, func(r *pb.WatchRequest) error {
		return stream.Send(&pb.WatchResponse{Header: &pb.ResponseHeader{}, WatchId: r.GetCreateRequest().GetWatchId(), Created: true})
	})
}

// A member may report "no leader" to a watch before any check fails. The client doesn't get that error while another
// member is ready.
func TestWatchOutlivesOneMembersLeader(t *testing.T) {
	t.Parallel()
	a, b := startStubMember(t), startStubMember(t)
	client, _ := startLoggedProxy(t, a.endpoint, b.endpoint)
	poll.Until(t, "checks", func() bool { return a.checks.Load() > 1 && b.checks.Load() > 1 })
	stream := must(pb.NewWatchClient(client.ActiveConnection()).Watch(clientv3.WithRequireLeader(testContext(t))))(t)
	if r := create(t, stream, &pb.WatchCreateRequest{Key: []byte("k")}); !r.Created || r.Canceled {
		t.Error(r)
	}
}

// TestCallsOnHungMember: two members hang with a call in flight, and then the other member recovers.
func TestCallsOnHungMember(t *testing.T) {
	t.Parallel()
	put := func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "k", "v")
		return err
	}
	for name, c := range map[string]struct {
		call     func(context.Context, *clientv3.Client) error
		want     codes.Code
		repeated int64
		early    bool // the call moves before the eviction
		waits    bool // the call stays until the member recovers
		// The member's process responds, with or without a leader.
		busy, leaderless bool
	}{
		"write":                  {want: codes.Unavailable, call: put},
		"write without a leader": {want: codes.Unavailable, leaderless: true, call: put},
		"write at a busy member": {waits: true, busy: true, call: put},
		"long transaction": {waits: true, call: func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Txn(ctx).Then(clientv3.OpPut("k", "v")).Commit()
			return err
		}},
		"read": {repeated: 1, call: func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Get(ctx, "k")
			return err
		}},
		"renewal": {repeated: 1, early: true, call: func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.KeepAliveOnce(ctx, 1)
			return err
		}},
		"defragment": {waits: true, call: func(ctx context.Context, c *clientv3.Client) error {
			_, err := pb.NewMaintenanceClient(c.ActiveConnection()).Defragment(ctx, &pb.DefragmentRequest{})
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sick, other := startStubMember(t), startStubMember(t)
			client, log := startLoggedProxy(t, sick.endpoint, other.endpoint)
			poll.Until(t, "checks", func() bool { return sick.checks.Load() > 0 && other.checks.Load() > 0 })
			sick.hung.Store(true)
			other.hung.Store(true)
			done := make(chan error, 1)
			ctx := testContext(t)
			go func() { done <- c.call(ctx, client) }()
			poll.Until(t, "the call", func() bool { return sick.calls.Load()+other.calls.Load() > 0 })
			if other.calls.Load() > 0 {
				sick, other = other, sick
			}
			sick.liveness.busy.Store(c.busy)
			sick.liveness.leaderless.Store(c.leaderless)
			checksBefore := sick.checks.Load() + 1 // the check that hangs may be yet to begin
			other.hung.Store(false)
			evicted := func() bool { return strings.Contains(log.String(), "is unhealthy") }
			if c.busy { // each check lasts half of abandonAfter
				poll.Until(t, "four more checks", func() bool { return sick.checks.Load() >= checksBefore+4 })
			}
			if c.waits {
				poll.Until(t, "the eviction", evicted)
				sick.hung.Store(false)
			}
			err := <-done
			if status.Code(err) != c.want || sick.calls.Load() != 1 || other.calls.Load() != c.repeated {
				t.Errorf("%v after %d calls to the hung member and %d to the other", err, sick.calls.Load(), other.calls.Load())
			}
			if c.early && evicted() {
				t.Error("the call waited for the eviction")
			}
		})
	}
}

// TestNewCallsFollowChecks: one of two members responds to checks with an error.
func TestNewCallsFollowChecks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refusal error
		calls   int64 // of four
	}{
		"no leader": {rpctypes.ErrGRPCNoLeader, 0},
		"learner":   {rpctypes.ErrGRPCNotSupportedForLearner, 0},
		"busy":      {rpctypes.ErrGRPCRequestTooManyRequests, 2},
		"no method": {status.Error(codes.Unimplemented, "unknown method"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m, other := startStubMember(t), startStubMember(t)
			m.refusal.Store(&c.refusal)
			client, _ := startLoggedProxy(t, m.endpoint, other.endpoint)
			poll.Until(t, "checks", func() bool { return m.checks.Load() > 1 && other.checks.Load() > 1 })
			for range 4 {
				must(client.Put(testContext(t), "k", "v"))(t)
			}
			if got := m.calls.Load(); got != c.calls {
				t.Errorf("the member got %d of 4 calls, want %d", got, c.calls)
			}
		})
	}
}

// A member's first check can begin before gRPC has the picker that lists the member. That check must not fail.
func TestCheckWaitsForItsConnection(t *testing.T) {
	t.Parallel()
	first, second := startStubMember(t), startStubMember(t)
	config := &Config{Endpoints: []string{first.endpoint}, Log: slog.New(slog.DiscardHandler)}
	plaintext := func() *tls.Config { return nil }
	pin := newPin(config, plaintext)
	pin.Lifetime = t.Context()
	client := must(dialMembers(config, plaintext, steering.NewMonitor(config.Log), pin))(t)
	defer client.Close()
	ctx := testContext(t)
	conn := client.ActiveConnection()
	poll.Until(t, "the first connection", func() bool { return conn.GetState() == connectivity.Ready })

	r := &readiness{conn: conn, address: second.endpoint}
	result := make(chan error, 1)
	go func() { result <- r.check(ctx) }()
	client.SetEndpoints(first.endpoint, second.endpoint)
	if err := <-result; err != nil {
		t.Errorf("the check of a healthy member: %v", err)
	}
}

// nextMember returns the health of the member that gets the proxy's next call.
func nextMember(t *testing.T, p *Proxy) *steering.Member {
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	stream := must(p.client.ActiveConnection().NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, pb.KV_Range_FullMethodName))(t)
	return stream.(*memberCallStream).call.member.Load()
}

// A member becomes sick after the proxy's last client has left, and the checks have stopped.
func TestFirstCallsAvoidSickMember(t *testing.T) {
	t.Parallel()
	sick, other := startStubMember(t), startStubMember(t)
	p := startProxy(t, "", func(c *Config) { c.Endpoints = []string{sick.endpoint, other.endpoint} })
	earlier := connect(t, p.Addr())
	must(earlier.Get(testContext(t), "k"))(t)
	poll.Until(t, "checks for a connected client without calls", func() bool { return min(sick.checks.Load(), other.checks.Load()) > 10 })
	first := nextMember(t, p)
	second := first
	poll.Until(t, "the other member's turn", func() bool { second = nextMember(t, p); return second != first })
	earlier.Close()
	poll.Until(t, "the checks to stop", func() bool { return first.Rank() == steering.Unchecked && second.Rank() == steering.Unchecked })
	sick.hung.Store(true)
	client, before := connect(t, p.Addr()), sick.calls.Load()
	for range 4 {
		must(client.Put(testContext(t), "k", "v"))(t)
	}
	if calls := sick.calls.Load() - before; calls != 0 {
		t.Errorf("the sick member got %d calls", calls)
	}
}

func TestOtherClusterGetsNoCalls(t *testing.T) {
	t.Parallel()
	own, other := servertest.Start(t, 1), servertest.Start(t, 1)
	client, log := startLoggedProxy(t, own.Addr(0), other.Addr(0), strings.Replace(own.Addr(0), "127.0.0.1", "localhost", 1))
	poll.Until(t, "the stranger to be logged", func() bool { return strings.Contains(log.String(), "not using "+other.Addr(0)) })
	for range 6 {
		must(client.Put(testContext(t), "k", "v"))(t)
	}
	if kvs := must(own.Client().Get(testContext(t), "k"))(t).Kvs; len(kvs) != 1 || kvs[0].Version != 6 {
		t.Errorf("after six puts, the cluster has %v", kvs)
	}
	own.Kill(0)
	response := must(http.Get("http://" + clusterpin.Address(client.Endpoints()[0]) + "/metrics"))(t)
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadGateway {
		t.Errorf("with only the stranger left, /metrics has the status %s", response.Status)
	}
}
