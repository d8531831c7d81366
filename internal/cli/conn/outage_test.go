package conn

import (
	"io"
	"net"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
)

// TestOutageJustAfterTheStart: the check of the endpoints cancels a lasting session only if no stream has had a response.
func TestOutageJustAfterTheStart(t *testing.T) {
	for _, responded := range []bool{false, true} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		healthpb.RegisterHealthServer(server, health.NewServer())
		go server.Serve(listener)
		t.Cleanup(server.Stop)

		endpoint := listener.Addr().String()
		s, err := new(Flags).OpenLasting(t.Context(), clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()}, NewOutageLog(io.Discard))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		stream, err := healthpb.NewHealthClient(s.ActiveConnection()).Watch(s.Context, &healthpb.HealthCheckRequest{})
		if err == nil && responded {
			_, err = stream.Recv()
		}
		if err != nil {
			t.Fatal(err)
		}

		// The session's own check runs on a timer. Let that check finish, and repeat it during the outage.
		<-s.looked
		server.Stop()
		s.found = 0
		s.look(0, &Diagnosis{Endpoint: endpoint}, 0)
		if canceled := s.Context.Err() != nil; canceled == responded {
			t.Errorf("responded=%v: canceled=%v after %v", responded, canceled, s.faults)
		}
	}
}
