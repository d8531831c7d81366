package rpc

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto"
	testpb "google.golang.org/grpc/interop/grpc_testing"
)

// testServer serves testService, and a web handler, on a listener of its own.
type testServer struct {
	*Server
	address       string
	web           http.Handler
	frequentPings bool
	pipes         bool // clients connect in memory, see startPipeServer
}

// hangLimit ends a test that hangs. Some tests compute for seconds under the race detector.
const hangLimit = time.Minute

func testOptions() Options {
	return Options{
		Codec: partCodec{encoding.GetCodecV2("proto")}, Log: slog.New(slog.NewTextHandler(io.Discard, nil)),
		MessageBytesMax: 4 << 20, HeaderBytesMax: 16 << 10, StreamsMax: 1000, Window: 1 << 20,
		HandshakeTimeout: 5 * time.Second, StallTimeout: time.Minute, PingMinTime: time.Minute, PingInterval: time.Hour, PingTimeout: time.Second,
	}
}

func newTestServer(change ...func(*testServer)) *testServer {
	s := &testServer{Server: New(testOptions())}
	for _, f := range change {
		f(s)
	}
	testpb.RegisterTestServiceServer(s, &testService{})
	return s
}

// startPipeServer starts a server without sockets, for a test that runs on the clock of synctest. That
// clock advances only while all goroutines wait, so a pause of the process expires no timeout.
func startPipeServer(t testing.TB, change ...func(*testServer)) *testServer {
	s := newTestServer(change...)
	s.address, s.pipes = "passthrough:///pipe", true
	t.Cleanup(s.Stop)
	return s
}

// connect opens a client's connection.
func (s *testServer) connect(context.Context, string) (net.Conn, error) {
	if !s.pipes {
		return net.Dial("tcp", s.address)
	}
	client, server := net.Pipe()
	go s.Serve(addressed{server}, Client{Web: s.web, FrequentPings: s.frequentPings})
	return client, nil
}

func startServer(t testing.TB, change ...func(*testServer)) *testServer {
	t.Helper()
	s := newTestServer(change...)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.address = l.Addr().String()
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go s.Serve(&fullSocket{Conn: conn}, Client{Web: s.web})
		}
	})
	t.Cleanup(func() {
		l.Close()
		accepting.Wait()
		s.Stop()
	})
	return s
}

// fullSocket accepts all of the first non-blocking write, half of the second, and nothing of the third.
type fullSocket struct {
	net.Conn
	writes int
}

func (s *fullSocket) WriteNow(b []byte) int {
	s.writes++
	n, _ := s.Conn.Write(b[:len(b)*(s.writes%3)/2])
	return n
}

// client connects with grpc-go's client.
func (s *testServer) client(t testing.TB, options ...grpc.DialOption) testpb.TestServiceClient {
	t.Helper()
	return testpb.NewTestServiceClient(s.dial(t, options...))
}

func (s *testServer) dial(t testing.TB, options ...grpc.DialOption) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(s.address, append(options, grpc.WithContextDialer(s.connect), grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func within(t testing.TB, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}
