package keys

import (
	"fmt"
	"net"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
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
