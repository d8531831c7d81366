package changeset

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

// editedStream passes each response of a watch through edit.
type editedStream struct {
	grpc.ClientStream
	edit func(*pb.WatchResponse) error
}

func (s editedStream) RecvMsg(m any) error {
	if err := s.ClientStream.RecvMsg(m); err != nil {
		return err
	}
	return s.edit(m.(*pb.WatchResponse))
}

// connectFailingOnce returns a client whose first watch stream is edited.
func (f fixture) connectFailingOnce(edit func(*pb.WatchResponse) error) fixture {
	var streams atomic.Int32
	intercept := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, conn, method, opts...)
		if err != nil || streams.Add(1) > 1 {
			return stream, err
		}
		return editedStream{stream, edit}, nil
	}
	return connect(f.t, clientv3.Config{Endpoints: f.Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainStreamInterceptor(intercept)}})
}

func TestHistoryOutlastsACanceledWatch(t *testing.T) {
	f := start(t)
	f.put("k", "a")
	f.del("k")
	f.put("k", "b")
	const want = "4=b 3=deleted 2=a"
	for _, reason := range []error{rpctypes.ErrGRPCInvalidAuthToken, rpctypes.ErrGRPCAuthOldRevision} {
		f.connectFailingOnce(func(r *pb.WatchResponse) error {
			r.WatchId, r.Created, r.Canceled, r.CancelReason, r.Events = clientv3.InvalidWatchID, true, true, reason.Error(), nil
			return nil
		}).wantHistory("k", 0, 0, want)
	}

	// The member loses its leader after the first event, which must not be listed twice.
	delivered := false
	f.connectFailingOnce(func(r *pb.WatchResponse) error {
		if delivered {
			return rpctypes.ErrGRPCNoLeader
		}
		if delivered = len(r.Events) > 0; delivered {
			r.Events = r.Events[:1]
		}
		return nil
	}).wantHistory("k", 0, 0, want)
}

// The leader changes during the plan's read, during the write, and during the read that verifies the write.
func TestImportOutlastsAnElection(t *testing.T) {
	transactions := 0
	elect := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		err := call(ctx, method, request, reply, conn, opts...)
		if transactions++; err == nil && transactions != 2 && transactions < 5 {
			return rpctypes.ErrGRPCLeaderChanged
		}
		return err
	}
	f := connect(t, clientv3.Config{Endpoints: start(t).Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(elect)}})
	p, err := f.PlanImport(t.Context(), numbered("", 1), nil, false)
	if err != nil {
		t.Fatal(err)
	}
	if r, err := f.Apply(t.Context(), p, ApplyOptions{}); err != nil || !r.Verified {
		t.Errorf("got %+v, %v", r, err)
	}
}

func TestRetryEnds(t *testing.T) {
	err := Store{Timeout: 1}.retry(t.Context(), func() error { return rpctypes.ErrNoLeader })
	if !errors.Is(err, rpctypes.ErrNoLeader) {
		t.Errorf("got %v", err)
	}
}
