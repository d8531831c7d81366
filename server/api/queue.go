package api

import (
	"context"
	"errors"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The lock and election services follow the recipe of etcd's client package concurrency: each contender creates a
// leased key below a name, and waits until its key is the oldest. They use the same keys as that package, so both kinds
// of client can share a name.

// sessionTTL is the TTL, in seconds, of the lease that the server grants for a request without a lease.
const sessionTTL = 60

// session returns the lease that a request names, or a new one.
func (s *Service) session(ctx context.Context, lease int64) (int64, error) {
	if lease != 0 {
		return lease, nil
	}
	resp, err := s.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: sessionTTL})
	return resp.GetID(), err
}

// queueKey returns a lease's key below a name.
func queueKey(name []byte, lease int64) []byte {
	return strconv.AppendInt(queuePrefix(name), lease, 16)
}

func queuePrefix(name []byte) []byte { return append(append([]byte(nil), name...), '/') }

// queueEnd ends the keys below a name: '0' comes after '/'.
func queueEnd(name []byte) []byte { return append(append([]byte(nil), name...), '0') }

// oldest requests the key below a name that was created first.
func oldest(name []byte) *pb.RangeRequest {
	return &pb.RangeRequest{Key: queuePrefix(name), RangeEnd: queueEnd(name), Limit: 1,
		SortOrder: pb.RangeRequest_ASCEND, SortTarget: pb.RangeRequest_CREATE}
}

// created compares a key's create revision; 0: there is no such key.
func created(key []byte, revision int64) []*pb.Compare {
	return []*pb.Compare{{Key: key, Target: pb.Compare_CREATE, Result: pb.Compare_EQUAL,
		TargetUnion: &pb.Compare_CreateRevision{CreateRevision: revision}}}
}

// modified compares a key's mod revision.
func modified(key []byte, revision int64) []*pb.Compare {
	return []*pb.Compare{{Key: key, Target: pb.Compare_MOD, Result: pb.Compare_EQUAL,
		TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}}}
}

func putOp(key, value []byte, lease int64) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: key, Value: value, Lease: lease}}}
}

// rewriteOp writes an existing key unchanged, and returns its previous version.
func rewriteOp(key []byte) *pb.RequestOp {
	put := &pb.PutRequest{Key: key, IgnoreValue: true, IgnoreLease: true, PrevKv: true}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}}
}

func rangeOp(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func deleteOp(key []byte) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: key}}}
}

// asRepeatable is asClient for a call that is safe to repeat. A transient error keeps the code Unavailable, without
// which jetcd doesn't retry.
func asRepeatable(err error) error {
	if status.Code(err) == codes.Unavailable {
		return err
	}
	return asClient(err)
}

// asClient returns an error as etcd's lock and election services do. They use
// etcd's Go client, which keeps a server's text and loses its code.
func asClient(err error) error {
	st, isStatus := status.FromError(err)
	switch {
	case err == nil, errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return err
	case isStatus && (st.Code() == codes.Canceled || st.Code() == codes.DeadlineExceeded):
		return err
	}
	return status.Error(codes.Unknown, st.Message())
}
