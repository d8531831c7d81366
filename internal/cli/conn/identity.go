package conn

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// stragglerWait is how long other endpoints can delay a command once an endpoint of the last flag has responded.
const stragglerWait = 250 * time.Millisecond

// identity is an endpoint's statement about its cluster.
type identity struct {
	History
	endpoint string
	members  func() (*pb.MemberListResponse, error) // requested on demand, because the list can need a login
}

// identifyAll returns the identity of each endpoint that responds in time.
func (f *Flags) identifyAll(ctx context.Context, config clientv3.Config, earlier, last []string) map[string]*identity {
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	found := map[string]*identity{}
	var mu sync.Mutex
	var work sync.WaitGroup
	for _, endpoint := range slices.Compact(slices.Sorted(slices.Values(config.Endpoints))) {
		config.Endpoints = earlier // the first scheme applies to endpoints without a scheme
		waitForOthers := unreachableAfter
		if slices.Contains(last, endpoint) {
			config.Endpoints = last
			waitForOthers = stragglerWait
		}
		single := ForEndpoint(config, endpoint)
		work.Go(func() {
			history := f.occupantAt(asking, single, f.Timeout).History
			if history.Cluster == "" {
				return
			}
			time.AfterFunc(waitForOthers, cancel)
			mu.Lock()
			defer mu.Unlock()
			found[endpoint] = &identity{history, endpoint, sync.OnceValues(func() (*pb.MemberListResponse, error) { return f.membersAt(ctx, single) })}
		})
	}
	work.Wait()
	return found
}

// Occupant is the member at an address. Each ID is hexadecimal, or empty if it is unknown.
type Occupant struct {
	History
	Member string
}

// occupantAt prefers the public report, which needs neither a password nor a quorum.
func (f *Flags) occupantAt(ctx context.Context, single clientv3.Config, timeout time.Duration) (o Occupant) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if report := f.FetchReport(ctx, single.TLS, single.Endpoints[0]); report != nil {
		return Occupant{HistoryOf(report), report.Member}
	}
	_ = f.ask(ctx, single, func(ctx context.Context, cc *grpc.ClientConn) error {
		var header metadata.MD
		resp, err := pb.NewMaintenanceClient(cc).Status(ctx, &pb.StatusRequest{}, grpc.Header(&header))
		if err == nil {
			o.History = History{strconv.FormatUint(resp.Header.GetClusterId(), 16), strings.Join(header.Get("holdfast-lineage"), "")}
			o.Member = strconv.FormatUint(resp.Header.GetMemberId(), 16)
		}
		return err
	})
	return o
}

func (f *Flags) membersAt(ctx context.Context, single clientv3.Config) (list *pb.MemberListResponse, err error) {
	err = f.ask(ctx, single, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		list, err = pb.NewClusterClient(cc).MemberList(ctx, &pb.MemberListRequest{})
		return err
	})
	return list, err
}

// ask sends a request to one endpoint. The credentials may be meant for another cluster, so they are sent only after a refusal.
func (f *Flags) ask(ctx context.Context, single clientv3.Config, request func(context.Context, *grpc.ClientConn) error) error {
	send := func(ctx context.Context, c *clientv3.Client) error { return request(ctx, c.ActiveConnection()) }
	err := f.WithConfig(ctx, anonymous(single), send)
	switch status.Code(err) {
	case codes.InvalidArgument, codes.PermissionDenied, codes.Unauthenticated:
		return f.WithConfig(ctx, single, send)
	}
	return err
}

func anonymous(config clientv3.Config) clientv3.Config {
	config.Username = ""
	config.Password = ""
	config.Token = ""
	return config
}
