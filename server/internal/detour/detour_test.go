package detour

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/api"
)

// leader counts the puts that arrive, and gives each the result of respond.
type leader struct {
	pb.UnimplementedKVServer
	server  *grpc.Server
	puts    atomic.Int32
	respond func(context.Context, *leader) error
}

func (l *leader) Put(ctx context.Context, _ *pb.PutRequest) (*pb.PutResponse, error) {
	l.puts.Add(1)
	return &pb.PutResponse{}, l.respond(ctx, l)
}

func responds(err error) func(context.Context, *leader) error {
	return func(context.Context, *leader) error { return err }
}

func disconnects(ctx context.Context, l *leader) error {
	go l.server.Stop()
	<-ctx.Done()
	return nil
}

func wantsOnlyToken(ctx context.Context, _ *leader) error {
	md, _ := metadata.FromIncomingContext(ctx)
	if !slices.Equal(md.Get("token"), []string{"secret"}) || md.Get("other") != nil {
		return errors.New("wrong metadata")
	}
	return nil
}

func TestOutcomes(t *testing.T) {
	for name, c := range map[string]struct {
		local   error
		leader  raft.NodeID // this member is 1
		respond func(context.Context, *leader) error
		want    error
		puts    int32
	}{
		"served":                 {errRefused, 2, wantsOnlyToken, nil, 1},
		"denied":                 {errRefused, 2, responds(rpctypes.ErrGRPCPermissionDenied), rpctypes.ErrGRPCPermissionDenied, 1},
		"timeout at the leader":  {errRefused, 2, responds(rpctypes.ErrGRPCTimeout), rpctypes.ErrGRPCTimeout, 1},
		"connection lost":        {errRefused, 2, disconnects, rpctypes.ErrGRPCTimeoutDueToConnectionLost, 1},
		"caller without a token": {errRefused, 2, responds(rpctypes.ErrGRPCUserEmpty), errRefused, 1},
		"unknown method":         {errRefused, 2, responds(errMethod), errRefused, 1},
		"limit at the leader":    {errRefused, 2, responds(rpctypes.ErrGRPCRequestTooManyRequests), errRefused, 1},
		"deposed leader":         {errRefused, 2, responds(rpctypes.ErrGRPCNoLeader), errRefused, 1},
		"outvoted leader":        {errRefused, 2, responds(api.ToGRPC(replica.ErrDiverged)), errRefused, 1},
		"expired token":          {errRefused, 2, responds(rpctypes.ErrGRPCInvalidAuthToken), rpctypes.ErrGRPCInvalidAuthToken, 1},
		"leader stops":           {errRefused, 2, responds(rpctypes.ErrGRPCStopped), rpctypes.ErrGRPCStopped, 1},
		"unknown local outcome":  {rpctypes.ErrGRPCTimeout, 2, responds(nil), rpctypes.ErrGRPCTimeout, 0},
		"no leader":              {errRefused, 0, responds(nil), errRefused, 0},
		"this member leads":      {errRefused, 1, responds(nil), errRefused, 0},
		"failed dial":            {errRefused, 2, nil, errRefused, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := &leader{server: grpc.NewServer(), respond: c.respond}
			d := detourTo(t, l, c.leader)
			local := func(context.Context, any, *grpc.UnaryServerInfo, grpc.UnaryHandler) (any, error) { return nil, c.local }
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("token", "secret", "other", "value"))
			_, err := d.Unary(local)(ctx, &pb.PutRequest{}, &grpc.UnaryServerInfo{FullMethod: pb.KV_Put_FullMethodName}, nil)
			if !errors.Is(err, c.want) || l.puts.Load() != c.puts {
				t.Errorf("%v after %d puts at the leader, want %v after %d", err, l.puts.Load(), c.want, c.puts)
			}
		})
	}
}

// detourTo returns a Detour of member 1. Its dials fail if l has no response.
func detourTo(t *testing.T, l *leader, id raft.NodeID) *Detour {
	listener := bufconn.Listen(1 << 16)
	pb.RegisterKVServer(l.server, l)
	go l.server.Serve(listener)
	t.Cleanup(l.server.Stop)
	status := api.Status{Raft: raft.Status{ID: 1, Leader: id}}
	status.Raft.Config.Config.Members = []raft.Member{{ID: 1}, {ID: 2}}
	d := &Detour{Status: func() api.Status { return status }, ElectionTimeout: time.Minute, RequestTimeout: time.Minute}
	d.Dial = func(ctx context.Context, _ raft.Member, _ uint64) (net.Conn, error) {
		if l.respond == nil {
			return nil, errors.New("status 404 Not Found")
		}
		return listener.DialContext(ctx)
	}
	t.Cleanup(d.Close)
	return d
}
