package interop

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	orcapb "github.com/cncf/xds/go/xds/data/orca/v3"
	orcaservice "github.com/cncf/xds/go/xds/service/orca/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/interop"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/orca"

	"github.com/holdfast-db/holdfast/internal/base/pki"
	"github.com/holdfast-db/holdfast/server/internal/rpc"
)

// tools are the programs that judge, built once.
var tools struct{ h2spec, client string }

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "holdfast-interop-")
	if err == nil {
		tools.h2spec, tools.client = filepath.Join(dir, "h2spec"), filepath.Join(dir, "client")
		for binary, path := range map[string]string{tools.h2spec: "github.com/summerwind/h2spec/cmd/h2spec", tools.client: "google.golang.org/grpc/interop/client"} {
			if out, failed := exec.Command("go", "build", "-o", binary, path).CombinedOutput(); failed != nil {
				err = fmt.Errorf("%s: %w\n%s", path, failed, out)
			}
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// served is a server with gRPC's test services and a web page, in cleartext or over TLS.
type served struct {
	host, port string
	caFile     string // "": cleartext
}

func (s *served) secure() bool { return s.caFile != "" }

func start(t *testing.T, secure bool) *served {
	t.Helper()
	server := rpc.New(rpc.Options{
		Codec: encoding.GetCodecV2("proto"), Log: slog.New(slog.DiscardHandler), Unary: nameServer,
		MessageBytesMax: 4 << 20, HeaderBytesMax: 64 << 10, StreamsMax: 100, Window: 1 << 20,
		HandshakeTimeout: 5 * time.Second, PingMinTime: 5 * time.Second, PingInterval: time.Hour, PingTimeout: 20 * time.Second,
	})
	metrics := orca.NewServerMetricsRecorder()
	testpb.RegisterTestServiceServer(server, interop.NewTestServer(interop.NewTestServerOptions{MetricsRecorder: metrics}))
	orcaservice.RegisterOpenRcaServiceServer(server, &loadReports{metrics: metrics})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &served{}
	s.host, s.port, _ = net.SplitHostPort(l.Addr().String())
	var config *tls.Config
	if secure {
		certFile, keyFile, _, err := pki.KeepSelfSigned(t.TempDir(), pki.Request{Hosts: []string{s.host}, Server: true, Valid: time.Hour}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		certificate, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			t.Fatal(err)
		}
		s.caFile, config = certFile, &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2"}}
	}
	go accept(l, config, server)
	t.Cleanup(func() {
		l.Close()
		server.Stop()
	})
	return s
}

// nameServer adds the server ID that grpc-go's test service leaves out, and that the case pick_first_unary needs.
func nameServer(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	response, err := handler(ctx, request)
	if r, ok := request.(*testpb.SimpleRequest); ok && r.FillServerId && err == nil {
		response.(*testpb.SimpleResponse).ServerId = "the only one"
	}
	return response, err
}

func accept(l net.Listener, config *tls.Config, server *rpc.Server) {
	page := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // what comes is the client's affair
		fmt.Fprintln(w, "a page")
	})
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			client := rpc.Client{Web: page}
			if config != nil {
				secured := tls.Server(conn, config)
				if secured.Handshake() != nil {
					conn.Close()
					return
				}
				conn, client.Auth = secured, credentials.TLSInfo{State: secured.ConnectionState()}
			}
			server.Serve(conn, client)
		}()
	}
}

// loadReports sends what a handler has recorded, every second; grpc-go's own service does it
// every 30 seconds at most, which is too slow for its test.
type loadReports struct {
	orcaservice.UnimplementedOpenRcaServiceServer
	metrics orca.ServerMetricsRecorder
}

func (r *loadReports) StreamCoreMetrics(_ *orcaservice.OrcaLoadReportRequest, to grpc.ServerStreamingServer[orcapb.OrcaLoadReport]) error {
	for {
		m := r.metrics.ServerMetrics()
		if err := to.Send(&orcapb.OrcaLoadReport{CpuUtilization: max(m.CPUUtilization, 0), MemUtilization: max(m.MemUtilization, 0), Utilization: m.Utilization}); err != nil {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-to.Context().Done():
			return to.Context().Err()
		}
	}
}

// run runs a tool and returns its output.
func run(t *testing.T, name string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, name, args...).CombinedOutput()
	return string(out), err
}

func flagOf(name string, value bool) string { return "--" + name + "=" + strconv.FormatBool(value) }
