package api

import (
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/server/api/historypb"
	"github.com/holdfast-db/holdfast/server/api/v3electionpb"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// Register registers all services with an in-process connection or a grpc-go server, which must use NewCodec. The types
// below adapt the streaming methods to grpc-go's stream types.
func Register(s grpc.ServiceRegistrar, svc *Service) {
	pb.RegisterKVServer(s, kvServer{Service: svc})
	pb.RegisterWatchServer(s, watchServer{Service: svc})
	pb.RegisterLeaseServer(s, leaseServer{Service: svc})
	pb.RegisterClusterServer(s, clusterServer{Service: svc})
	pb.RegisterMaintenanceServer(s, maintenanceServer{Service: svc})
	pb.RegisterAuthServer(s, authServer{Service: svc})
	v3lockpb.RegisterLockServer(s, lockServer{Service: svc})
	v3electionpb.RegisterElectionServer(s, electionServer{Service: svc})
	historypb.RegisterHistoryServer(s, historyServer{Service: svc})
	s.RegisterService(&formatService, svc)
	s.RegisterService(&archiveService, svc)
	s.RegisterService(&diagnosisService, svc)
	healthpb.RegisterHealthServer(s, healthServer{health.NewServer(), svc}) // SERVING for the service "", like etcd
}

type kvServer struct {
	pb.UnsafeKVServer
	*Service
}

func (s kvServer) RangeStream(r *pb.RangeRequest, stream grpc.ServerStreamingServer[pb.RangeStreamResponse]) error {
	return s.Service.RangeStream(r, stream)
}

type authServer struct {
	pb.UnsafeAuthServer
	*Service
}

type watchServer struct {
	pb.UnsafeWatchServer
	*Service
}

func (s watchServer) Watch(stream grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]) error {
	return s.Service.Watch(watchConn{stream})
}

// watchConn hands messages to the codec as they are.
type watchConn struct {
	grpc.BidiStreamingServer[pb.WatchRequest, pb.WatchResponse]
}

func (c watchConn) SendWatch(m *WatchMessage) error { return c.SendMsg(m) }

type leaseServer struct {
	pb.UnsafeLeaseServer
	*Service
}

func (s leaseServer) LeaseKeepAlive(stream grpc.BidiStreamingServer[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]) error {
	return s.Service.LeaseKeepAlive(stream)
}

type clusterServer struct {
	pb.UnsafeClusterServer
	*Service
}

type maintenanceServer struct {
	pb.UnsafeMaintenanceServer
	*Service
}

func (s maintenanceServer) Snapshot(r *pb.SnapshotRequest, stream grpc.ServerStreamingServer[pb.SnapshotResponse]) error {
	return s.Service.Snapshot(r, stream)
}

type historyServer struct {
	historypb.UnsafeHistoryServer
	*Service
}

type lockServer struct {
	v3lockpb.UnsafeLockServer
	*Service
}

type electionServer struct {
	v3electionpb.UnsafeElectionServer
	*Service
}

func (s electionServer) Observe(r *v3electionpb.LeaderRequest, stream grpc.ServerStreamingServer[v3electionpb.LeaderResponse]) error {
	return s.Service.Observe(r, stream)
}
