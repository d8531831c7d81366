package api

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/holdfast-db/holdfast/internal/health/diagnosis"
	"github.com/holdfast-db/holdfast/server/internal/condition"
)

// Unary is the interceptor for all unary requests.
func (g *Guard) Unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if info.FullMethod == pb.Auth_Authenticate_FullMethodName && logsInPerStream(ctx) {
		return g.waits.Login(ctx, func(ctx context.Context) (any, error) { return g.unary(ctx, req, info, handler) })
	}
	if retriesWithoutDeadline(ctx, info.FullMethod) && !g.backend.Head().HasLeader {
		return g.waits.Query(ctx, func() (any, error) {
			// After a long time without a leader, the refusal comes at once, so that the client tries its other endpoints.
			if err := g.awaitLeader(ctx); err != nil {
				return nil, err
			}
			return g.unary(ctx, req, info, handler)
		})
	}
	return g.unary(ctx, req, info, handler)
}

// retriesWithoutDeadline reports whether the caller is the Go client, has no deadline, and sends a query for which
// etcdctl ignores --command-timeout. Gets and grants aren't limited, because that client's locks rely on their retries.
func retriesWithoutDeadline(ctx context.Context, method string) bool {
	switch method {
	case pb.Lease_LeaseLeases_FullMethodName, pb.Lease_LeaseTimeToLive_FullMethodName,
		pb.Auth_UserGet_FullMethodName, pb.Auth_UserList_FullMethodName,
		pb.Auth_RoleGet_FullMethodName, pb.Auth_RoleList_FullMethodName:
		_, limited := ctx.Deadline()
		return !limited && logsInPerStream(ctx)
	}
	return false
}

func (g *Guard) unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	if g.backend.Head().Learner && !learnerServes(req) {
		return nil, condition.Learner.Err()
	}
	if g.requests.max > 0 {
		client := g.authorizer.requesterKey(ctx)
		defer g.requests.add(client, -1)
		if !g.requests.add(client, 1) {
			return nil, rpctypes.ErrGRPCRequestTooManyRequests
		}
	}
	if _, err := g.Check(ctx); err != nil {
		return nil, err
	}
	ctx, err := g.authorizer.applyRule(ctx, info.FullMethod)
	if err != nil {
		return nil, err
	}
	resp, err := handler(ctx, req)
	g.noteRefusal(ctx, info.FullMethod, err)
	if err == nil {
		err = g.authorizer.requireChecked(ctx)
	}
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// Stream is the interceptor for all streams.
func (g *Guard) Stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if info.FullMethod == pb.Lease_LeaseKeepAlive_FullMethodName {
		limited := g.waits.Renewals(ss)
		return limited.End(g.stream(srv, limited, info, handler), g.backend.Head().HasLeader)
	}
	return g.stream(srv, ss, info, handler)
}

func (g *Guard) stream(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if g.backend.Head().Learner && !g.learnerStreams(info.FullMethod) {
		return condition.Learner.Err()
	}
	needsLeader, err := g.Check(ss.Context())
	if err != nil {
		return err
	}
	ctx, err := g.authorizer.applyRule(ss.Context(), info.FullMethod)
	if err != nil {
		return err
	}
	if needsLeader {
		var leave func()
		ctx, leave = g.Enter(ctx)
		defer leave()
	}
	if ctx != ss.Context() {
		ss = &guardedStream{ServerStream: ss, ctx: ctx, authorizer: g.authorizer}
	}
	err = handler(srv, ss)
	g.noteRefusal(ctx, info.FullMethod, err)
	return err
}

// learnerStreams reports whether a learner serves a stream. It serves watches
// only if configured to: their events are correct and in order, but may come
// late without limit.
func (g *Guard) learnerStreams(method string) bool {
	switch method {
	case pb.Maintenance_Snapshot_FullMethodName, healthpb.Health_Watch_FullMethodName,
		diagnosis.MembersMethod, diagnosis.TopMethod, diagnosis.UsageMethod:
		return true
	case pb.Watch_Watch_FullMethodName:
		return g.learnerWatch
	}
	return false
}

// guardedStream is a stream whose context the guard can end, and which sends
// nothing before permissions were checked.
type guardedStream struct {
	grpc.ServerStream
	ctx        context.Context
	authorizer authorizer
}

// SendMsg implements grpc.ServerStream.
func (s *guardedStream) SendMsg(m any) error {
	if err := s.authorizer.requireChecked(s.ctx); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

func (s *guardedStream) Context() context.Context { return s.ctx }

// learnerServes reports whether a learner serves a unary request. Its log may lag without limit, so it serves only
// requests that don't expect current data. (The health service describes the process.)
func learnerServes(req any) bool {
	switch r := req.(type) {
	case *pb.StatusRequest, *healthpb.HealthCheckRequest, *healthpb.HealthListRequest:
		return true
	case *pb.RangeRequest:
		return r.Serializable
	default:
		return false
	}
}
