package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
	"github.com/holdfast-db/holdfast/server/settings"
)

// monitoredCluster runs a test with each gRPC server, and a connection to the first member that doesn't retry.
func monitoredCluster(t *testing.T, members int, test func(*testing.T, *cluster, *grpc.ClientConn)) {
	t.Parallel()
	for _, kind := range []string{DefaultConfig().RPCServer, settings.RPCServerGo} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, members, func(cfg *Config) { cfg.RPCServer = kind })
			conn, err := grpc.NewClient(strings.TrimPrefix(c.configs[0].ListenClientURLs, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
			noError(t, err)
			defer conn.Close()
			test(t, c, conn)
		})
	}
}

// The series are those that etcdGRPCRequestsSlow and etcdHighNumberOfFailedGRPCRequests select in etcd's contrib/mixin.
func TestAbandonedWaitsRaiseNoAlert(t *testing.T) {
	monitoredCluster(t, 1, func(t *testing.T, c *cluster, conn *grpc.ClientConn) {
		name, election := []byte("name"), v3electionpb.NewElectionClient(conn)
		_, err := c.client().Put(within(t, poll.Limit), "name/holder", "")
		noError(t, err)
		for method, call := range map[string]func(context.Context){
			"Lock": func(ctx context.Context) {
				_, _ = v3lockpb.NewLockClient(conn).Lock(ctx, &v3lockpb.LockRequest{Name: name})
			},
			"Campaign":       func(ctx context.Context) { _, _ = election.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name}) },
			"Observe":        func(ctx context.Context) { _, _ = election.Observe(ctx, &v3electionpb.LeaderRequest{Name: name}) },
			"Watch":          func(ctx context.Context) { _, _ = pb.NewWatchClient(conn).Watch(ctx) },
			"LeaseKeepAlive": func(ctx context.Context) { _, _ = pb.NewLeaseClient(conn).LeaseKeepAlive(ctx) },
		} {
			count := func(family string, labels ...string) float64 {
				n, _ := value(gather(t, c.members[0])[family], append(labels, "grpc_method="+method)...)
				return n
			}
			ctx, cancel := context.WithCancel(t.Context())
			go call(ctx)
			c.await("start of "+method, func() bool { return count("grpc_server_started_total") == 1 })
			cancel()
			c.await("deadlines of "+method, func() bool {
				call(within(t, 50*time.Millisecond))
				return count("grpc_server_handled_total") > 5
			})
			for code := range strings.FieldsSeq("Unknown FailedPrecondition ResourceExhausted Internal Unavailable DataLoss DeadlineExceeded") {
				if n := count("grpc_server_handled_total", "grpc_code="+code); n > 0 {
					t.Errorf("%s: %g calls count as %s", method, n, code)
				}
			}
			if n := count("grpc_server_handling_seconds", "grpc_type=unary"); n > 0 {
				t.Errorf("%s: %g waits count as latency", method, n)
			}
			if (method == "Lock" || method == "Campaign") && count("holdfast_grpc_waiting_seconds") == 0 {
				t.Errorf("%s: the waits were not recorded", method)
			}
		}
	})
}

func TestRemovedMemberLeavesNoSeries(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *Config) { cfg.StrictReconfigCheck = false })
	sampled := func(i int) bool {
		n, _ := value(gather(t, c.members[0])["etcd_network_peer_round_trip_time_seconds"], fmt.Sprintf("To=%x", c.members[i].settings.Member))
		return n > 0
	}
	c.await("round trips", func() bool { return sampled(1) && sampled(2) })
	id, cli := c.members[2].settings.Member, c.client(0)
	c.halt(2)
	c.await("removal of the series", func() bool {
		_, _ = cli.MemberRemove(within(t, poll.Limit), id) // fails during an election, and after the removal
		return !strings.Contains(fetch(t, c.configs[0].ListenClientURLs+"/metrics"), fmt.Sprintf("%x", id))
	})
	if !sampled(1) {
		t.Error("the remaining peer's series is gone")
	}
}

func TestGRPCHealthFollowsReadiness(t *testing.T) {
	monitoredCluster(t, 2, func(t *testing.T, c *cluster, conn *grpc.ClientConn) {
		const serving, notServing = healthpb.HealthCheckResponse_SERVING, healthpb.HealthCheckResponse_NOT_SERVING
		ctx, health, kv := within(t, 3*poll.Limit), healthpb.NewHealthClient(conn), &healthpb.HealthCheckRequest{Service: "etcdserverpb.KV"}
		watch, err := health.Watch(ctx, kv)
		noError(t, err)
		expect := func(want healthpb.HealthCheckResponse_ServingStatus) {
			c.await(want.String(), func() bool {
				named, err := health.Check(ctx, kv)
				noError(t, err)
				list, err := health.List(ctx, &healthpb.HealthListRequest{})
				noError(t, err)
				if live, err := health.Check(ctx, &healthpb.HealthCheckRequest{}); live.GetStatus() != serving || list.Statuses[""].GetStatus() != serving {
					t.Fatalf("the empty name: %v, %v; list %v", live, err, list)
				}
				return named.Status == want && list.Statuses[kv.Service].GetStatus() == want && list.Statuses["v3lockpb.Lock"].GetStatus() == want
			})
			for got := new(healthpb.HealthCheckResponse); got.Status != want; {
				got, err = watch.Recv()
				noError(t, err)
			}
		}
		expect(serving)
		c.halt(1)
		expect(notServing)
		c.start(1)
		expect(serving)
		if _, err := health.Check(ctx, &healthpb.HealthCheckRequest{Service: "none"}); status.Code(err) != codes.NotFound {
			t.Errorf("an unknown name: %v", err)
		}
		for c.halt(0); err == nil; {
			_, err = watch.Recv()
		}
		if st := status.Convert(err); st.Code() != codes.Unavailable || st.Message() != "etcdserver: server stopped" {
			t.Errorf("the watch ends with %v", err)
		}
	})
}
