package console

import (
	"context"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// replayDelay is the time for which a busy etcd leaves a new watch unsynced.
const replayDelay = 400 * time.Millisecond

// losingStream drops all progress requests if the first came before the replay, as etcd 3.5.12 does for a watch without events.
type losingStream struct {
	grpc.ClientStream
	created time.Time
	lost    bool
}

func (s *losingStream) SendMsg(m any) error {
	r, _ := m.(*pb.WatchRequest)
	switch {
	case r.GetCreateRequest() != nil:
		s.created = time.Now()
	case r.GetProgressRequest() != nil:
		s.lost = s.lost || time.Since(s.created) < replayDelay
		if s.lost {
			return nil
		}
	}
	return s.ClientStream.SendMsg(m)
}

// connectAsEtcd3512 returns a client to which a member appears as etcd 3.5.12.
func connectAsEtcd3512(t *testing.T, endpoints []string) *clientv3.Client {
	version := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if strings.HasPrefix(method, "/holdfast.") {
			return status.Error(codes.Unimplemented, "unknown service")
		}
		err := call(ctx, method, request, reply, conn, opts...)
		if status, ok := reply.(*pb.StatusResponse); ok {
			status.Version = "3.5.12"
		}
		return err
	}
	lose := func(ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
		stream, err := open(ctx, desc, conn, method, opts...)
		return &losingStream{ClientStream: stream}, err
	}
	options := []grpc.DialOption{grpc.WithChainUnaryInterceptor(version), grpc.WithChainStreamInterceptor(lose)}
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialOptions: options, Logger: zap.NewNop()})
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// Both replays have no event, so only a progress response can end them.
func TestReplaysWithLostProgressRequests(t *testing.T) {
	client := connectAsEtcd3512(t, servertest.Start(t, 1).Endpoints())
	until := put(t, client, "other", "1")
	t.Run("history", func(t *testing.T) {
		t.Parallel()
		h, err := changeset.Store{Client: client, Timeout: poll.Limit}.History(t.Context(), "never", 0, 0)
		if err != nil || len(h.Events) > 0 || h.Revision != until {
			t.Errorf("got %+v, %v; want no event up to revision %d", h, err, until)
		}
	})
	t.Run("recent changes", func(t *testing.T) {
		t.Parallel()
		r := (&session{Client: client, timeout: poll.Limit}).newReplay(spans{{"a", "b"}}, until)
		if next, err := r.watch(t.Context(), until); err != nil || next != until+1 {
			t.Errorf("got revision %d, %v; want %d", next, err, until+1)
		}
	})
}
