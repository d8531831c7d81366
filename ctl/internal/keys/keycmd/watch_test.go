package keycmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// cancelingMember cancels an established watch, as release 0.4 does after a change of credentials.
type cancelingMember struct{ pb.UnimplementedWatchServer }

func (cancelingMember) Watch(stream pb.Watch_WatchServer) error {
	if _, err := stream.Recv(); err != nil {
		return err
	}
	for _, r := range []*pb.WatchResponse{{Created: true}, {Canceled: true, CancelReason: "permission denied"}} {
		r.Header = &pb.ResponseHeader{Revision: 1}
		if err := stream.Send(r); err != nil {
			return err
		}
	}
	<-stream.Context().Done()
	return nil
}

// restoredMember ends the first stream, and then has another cluster ID. Its revision has passed the former revision,
// and the watched key never existed, so only the ID shows the restore.
type restoredMember struct {
	pb.UnimplementedWatchServer
	pb.UnimplementedKVServer
	restores atomic.Uint64
}

func (m *restoredMember) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: 1 + m.restores.Load(), Revision: 10 + int64(m.restores.Load())}
}

func (m *restoredMember) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: m.header()}, nil
}

func (m *restoredMember) Watch(stream pb.Watch_WatchServer) error {
	if err := stream.Send(&pb.WatchResponse{Header: m.header(), Created: true}); err != nil {
		return err
	}
	if m.restores.CompareAndSwap(0, 1) {
		return status.Error(codes.Unavailable, "stopped")
	}
	return status.Error(codes.Aborted, "the watch has resumed")
}

func TestWatchNoticesANewClusterID(t *testing.T) {
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	s, m := grpc.NewServer(), &restoredMember{}
	pb.RegisterWatchServer(s, m)
	pb.RegisterKVServer(s, m)
	go s.Serve(l)
	defer s.Stop()
	if _, err := holdfast.Run(t, "watch", "k", "--endpoints", l.Addr().String()); !errors.Is(err, changeset.ErrRewound) {
		t.Errorf("got %v", err)
	}
}

func TestMirrorRejectsEventsOfAnotherHistory(t *testing.T) {
	put := func(key string, version int64) *mvccpb.Event {
		return &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), Version: version}}
	}
	var m mirror
	m.replace(nil, 1)
	must(0, m.apply([]*mvccpb.Event{put("a", 1), put("a", 2)}, 3))
	err := m.apply([]*mvccpb.Event{put("b", 1), put("a", 2)}, 5)
	if kvs, revision, _ := m.take(true); !errors.Is(err, changeset.ErrRewound) || len(kvs) != 1 || revision != 3 {
		t.Errorf("got %v and %v at revision %d, want ErrRewound and the key of revision 3", err, kvs, revision)
	}
}

func TestCanceledWatchIsAnError(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	pb.RegisterWatchServer(s, cancelingMember{})
	go s.Serve(l)
	defer s.Stop()
	if _, err := holdfast.Run(t, "watch", "k", "--endpoints", l.Addr().String()); !strings.Contains(fmt.Sprint(err), "server canceled the watch") {
		t.Errorf("got %v", err)
	}
}
