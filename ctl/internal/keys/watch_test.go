package keys

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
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

func TestMirrorRejectsEventsOfAnotherHistory(t *testing.T) {
	put := func(key string, version int64) *mvccpb.Event {
		return &mvccpb.Event{Kv: &mvccpb.KeyValue{Key: []byte(key), Version: version}}
	}
	var m mirror
	m.replace(nil, 1)
	must(0, m.apply([]*mvccpb.Event{put("a", 1), put("a", 2)}, 3))
	err := m.apply([]*mvccpb.Event{put("b", 1), put("a", 2)}, 5)
	if kvs, revision, _ := m.take(true); !errors.Is(err, keyspace.ErrRewound) || len(kvs) != 1 || revision != 3 {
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
