package grpcproxy

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
)

// forwarder forwards authentication, maintenance, membership and health calls without interpreting them. It decodes
// each message as an empty message, which preserves all fields as unknown fields. Methods that later releases add to
// these services therefore work too.
type forwarder struct {
	conn  grpc.ClientConnInterface
	cache *cache
	// namespaced restricts the methods to those of allowedInNamespace. It also withholds the lineage, so that a client
	// doesn't take the proxy's keys for the members' keys.
	namespaced bool
}

// forwarded lists the services whose calls are forwarded. Auth must be first.
var forwarded = []string{"/etcdserverpb.Auth/", "/etcdserverpb.Cluster/", "/etcdserverpb.Maintenance/", "/grpc.health.v1.Health/"}

// allowedInNamespace lists the forwarded methods that a client of a namespace may call. The others reveal keys outside
// the namespace (a snapshot, a hash, a new member), or administer the whole cluster.
var allowedInNamespace = []string{
	pb.Auth_Authenticate_FullMethodName, pb.Auth_AuthStatus_FullMethodName, pb.Maintenance_Status_FullMethodName,
	healthpb.Health_Check_FullMethodName, healthpb.Health_List_FullMethodName, healthpb.Health_Watch_FullMethodName,
}

var errWholeCluster = status.Error(codes.PermissionDenied,
	"holdfast: the request concerns the whole cluster, but the proxy has a --namespace: send the request to a member")

// handle is the grpc.StreamHandler for methods that have no registered handler.
func (f *forwarder) handle(_ any, ss grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(ss)
	switch {
	case !isForwarded(method):
		return status.Errorf(codes.Unimplemented, "unknown method %s", method)
	case f.namespaced && method == pb.Maintenance_Alarm_FullMethodName:
		return f.listAlarms(ss)
	case f.namespaced && !slices.Contains(allowedInNamespace, method):
		return errWholeCluster
	}
	ctx, cancel := context.WithCancel(ss.Context())
	defer cancel()
	cs, err := f.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	if err != nil {
		return err
	}
	go passRequests(ss, cs, cancel)
	if method == pb.Maintenance_Status_FullMethodName && !f.namespaced {
		passLineage(cs, ss)
	}
	err = passAnswers(cs, ss)
	if strings.HasPrefix(method, forwarded[0]) {
		f.cache.clear(0) // permissions may have changed
	}
	return err
}

// listAlarms forwards a request for the alarms, which `endpoint health` sends, but no request that changes them.
func (f *forwarder) listAlarms(ss grpc.ServerStream) error {
	r := &pb.AlarmRequest{}
	if err := ss.RecvMsg(r); err != nil {
		return err
	}
	if r.Action != pb.AlarmRequest_GET {
		return errWholeCluster
	}
	resp, err := pb.NewMaintenanceClient(f.conn).Alarm(ss.Context(), r)
	if err != nil {
		return err
	}
	return ss.SendMsg(resp)
}

func isForwarded(method string) bool {
	for _, service := range forwarded {
		if strings.HasPrefix(method, service) {
			return true
		}
	}
	return false
}

// passRequests forwards requests until the client half-closes the stream or the call ends.
func passRequests(from grpc.ServerStream, to grpc.ClientStream, cancel func()) {
	for {
		m := &emptypb.Empty{}
		err := from.RecvMsg(m)
		if errors.Is(err, io.EOF) {
			_ = to.CloseSend() // passAnswers gets the stream's error
			return
		}
		if err != nil {
			cancel()
			return
		}
		if to.SendMsg(m) != nil {
			return
		}
	}
}

// lineageHeader is api.LineageHeader, by which a client recognizes that a proxy and a member serve the same cluster.
const lineageHeader = "holdfast-lineage"

// stampField is api.StampField, by which a client recognizes that the cluster continues an archive.
const stampField = "holdfast-stamp"

// passLineage waits for the member's headers. If the call fails, passAnswers gets the error.
func passLineage(from grpc.ClientStream, to grpc.ServerStream) {
	header, _ := from.Header()
	_ = to.SetHeader(metadata.MD{lineageHeader: header.Get(lineageHeader), stampField: header.Get(stampField)})
}

func passAnswers(from grpc.ClientStream, to grpc.ServerStream) error {
	for {
		m := &emptypb.Empty{}
		err := from.RecvMsg(m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := to.SendMsg(m); err != nil {
			return err
		}
	}
}
