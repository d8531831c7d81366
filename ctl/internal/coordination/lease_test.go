package coordination

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var holdfast = clitest.Program{Commands}

func must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

func TestLeaseCommands(t *testing.T) {
	members := servertest.Start(t, 1)
	t.Setenv("HOLDFAST_ENDPOINTS", members.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	id := strings.TrimSpace(holdfast.Expect(t, "lease grant 1h", 0))
	must(members.Client().Put(t.Context(), "k", "v", clientv3.WithLease(clientv3.LeaseID(must(strconv.ParseInt(id, 16, 64))))))
	holdfast.Expect(t, "lease list -o json", 0, `{"lease_id":"`+id+`"}`)
	holdfast.Expect(t, "lease timetolive --keys "+id, 0, "of 3600s left\nk\n")
	holdfast.Expect(t, "lease keep-alive --once "+id, 0, "renewed for 1h")
	holdfast.Expect(t, "lease revoke "+id, 0)
	for _, command := range []string{"timetolive", "keep-alive", "revoke"} {
		holdfast.Expect(t, "lease "+command+" "+id, cli.ExitNo, "was revoked")
	}
}

// recordingMember acknowledges one keep-alive, and reports when the request arrived.
type recordingMember struct {
	pb.UnimplementedLeaseServer
	arrived chan time.Duration
}

func (m recordingMember) LeaseKeepAlive(stream pb.Lease_LeaseKeepAliveServer) error {
	req := must(stream.Recv())
	m.arrived <- uptime()
	return stream.Send(&pb.LeaseKeepAliveResponse{ID: req.ID, TTL: 7})
}

func TestRenewalCountsFromTheRequest(t *testing.T) {
	listener, s, m := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer(), recordingMember{arrived: make(chan time.Duration, 1)}
	pb.RegisterLeaseServer(s, m)
	go s.Serve(listener)
	defer s.Stop()
	client := must(clientv3.NewFromURL(listener.Addr().String()))
	defer client.Close()
	r := must((&lease{id: 1}).renew(t.Context(), client))
	if arrived := <-m.arrived; r.sent > arrived || r.ttl != 7*time.Second {
		t.Errorf("a TTL of %v counts from %v after the request arrived", r.ttl, r.sent-arrived)
	}
}

// stallingMember grants a lease, and then responds to no transaction. It refuses the fifth attempt, to end a client without a limit.
type stallingMember struct {
	pb.UnimplementedLeaseServer
	pb.UnimplementedKVServer
	attempts atomic.Int32
}

func (*stallingMember) LeaseGrant(context.Context, *pb.LeaseGrantRequest) (*pb.LeaseGrantResponse, error) {
	return &pb.LeaseGrantResponse{ID: 1, TTL: 3600}, nil
}

func (m *stallingMember) Txn(ctx context.Context, _ *pb.TxnRequest) (*pb.TxnResponse, error) {
	if m.attempts.Add(1) < 5 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return nil, rpctypes.ErrGRPCEmptyKey
}

func TestNoWaitGivesUpInAnOutageAfterTheGrant(t *testing.T) {
	listener, s, m := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer(), &stallingMember{}
	pb.RegisterLeaseServer(s, m)
	pb.RegisterKVServer(s, m)
	go s.Serve(listener)
	defer s.Stop()
	holdfast.Expect(t, "lock l --no-wait --timeout 500ms --endpoints "+listener.Addr().String(), cli.ExitUnavailable)
}

func TestLeaseListNeedsQuorum(t *testing.T) {
	members := servertest.Start(t, 2)
	must(members.Client(0).Grant(t.Context(), 600))
	members.Kill(1)
	holdfast.Expect(t, "lease list --timeout 1s --endpoints "+members.Addr(0), cli.ExitUnavailable, "the list of leases needs a quorum")
}
