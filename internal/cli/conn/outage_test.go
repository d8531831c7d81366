package conn

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestOutageJustAfterTheStart: the check of the endpoints cancels a lasting session only if that session has had no response.
func TestOutageJustAfterTheStart(t *testing.T) {
	openStream := func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := healthpb.NewHealthClient(cc).Watch(ctx, &healthpb.HealthCheckRequest{})
		return err
	}
	readStream := func(ctx context.Context, cc *grpc.ClientConn) error {
		stream, err := healthpb.NewHealthClient(cc).Watch(ctx, &healthpb.HealthCheckRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		return err
	}
	call := func(service string, timeout time.Duration) func(context.Context, *grpc.ClientConn) error {
		return func(ctx context.Context, cc *grpc.ClientConn) error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			_, err := healthpb.NewHealthClient(cc).Check(ctx, &healthpb.HealthCheckRequest{Service: service})
			return err
		}
	}
	login := func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := pb.NewAuthClient(cc).Authenticate(ctx, &pb.AuthenticateRequest{})
		return err
	}
	for _, c := range []struct {
		name     string
		use      func(context.Context, *grpc.ClientConn) error
		code     codes.Code
		canceled bool
	}{
		{"a stream without a response", openStream, codes.OK, true},
		{"a stream with a response", readStream, codes.OK, false},
		{"a request without a response", call("", 0), codes.DeadlineExceeded, true},
		{"a request with a response", call("", poll.Limit), codes.OK, false},
		{"a refused request", call("unknown", poll.Limit), codes.NotFound, false},
		{"only a login", login, codes.Unimplemented, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			server, s := openHealthSession(t)
			if err := c.use(s.Context, s.ActiveConnection()); status.Code(err) != c.code {
				t.Fatalf("got %v, want the code %v", err, c.code)
			}

			// The session's own check runs on a timer. Let that check finish, and repeat the check during the outage.
			<-s.looked
			server.Stop()
			s.found = 0
			s.look(0, &Diagnosis{Endpoint: s.Endpoints()[0]}, 0)
			if canceled := s.Context.Err() != nil; canceled != c.canceled {
				t.Errorf("canceled=%v after %v", canceled, s.faults)
			}
		})
	}
}

// openHealthSession starts a server of gRPC's health service, and opens a lasting session with that server.
func openHealthSession(t *testing.T) (*grpc.Server, *Session) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	healthpb.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	t.Cleanup(server.Stop)

	config := clientv3.Config{Endpoints: []string{listener.Addr().String()}, Logger: zap.NewNop()}
	s, err := new(Flags).OpenLasting(t.Context(), config, NewOutageLog(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return server, s
}
