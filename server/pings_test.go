package server

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// forEachRPCServer runs a test once with each gRPC server. configure selects the server and sends the member's log to log.
func forEachRPCServer(t *testing.T, test func(t *testing.T, configure func(*Config), log *syncBuffer)) {
	t.Parallel()
	for _, name := range []string{DefaultConfig().RPCServer, settings.RPCServerGo} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := new(syncBuffer)
			test(t, func(cfg *Config) { cfg.RPCServer, cfg.Logger = name, NewLogger(log, slog.LevelInfo) }, log)
		})
	}
}

// dialPinger connects to the first member and sends the preface. config is nil for plaintext.
func dialPinger(t *testing.T, c *cluster, config *tls.Config) *badClient {
	t.Helper()
	_, address, _ := strings.Cut(c.configs[0].AdvertiseClientURLs, "://")
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if config != nil {
		config.ServerName, config.NextProtos = "127.0.0.1", []string{"h2"}
		conn = tls.Client(conn, config)
	}
	conn.SetDeadline(time.Now().Add(poll.Limit))
	r := &badClient{t: t, conn: conn, framer: http2.NewFramer(conn, conn)}
	fmt.Fprint(conn, http2.ClientPreface)
	if err := r.framer.WriteSettings(); err != nil {
		t.Fatal(err)
	}
	return r
}

// ping sends n pings, each after the previous ping's acknowledgement and a pause. It returns the debug text of
// the server's GOAWAY, or "" if the server acknowledged all pings.
func (r *badClient) ping(n int, pause time.Duration) string {
	for range n {
		<-time.After(pause) // the interval is the input under test
		if err := r.framer.WritePing(false, [8]byte{}); err != nil {
			r.t.Fatal(err)
		}
		for acknowledged := false; !acknowledged; {
			f, err := r.framer.ReadFrame()
			if err != nil {
				r.t.Fatal(err)
			}
			if away, ok := f.(*http2.GoAwayFrame); ok {
				return string(away.DebugData())
			}
			acknowledged = f.Header().Type == http2.FramePing
		}
	}
	return ""
}

// As in etcd, --grpc-keepalive-min-time applies to plaintext and to a TLS port that serves only gRPC.
func TestPingLimitByPort(t *testing.T) {
	forEachRPCServer(t, func(t *testing.T, configure func(*Config), _ *syncBuffer) {
		certs := newTestCerts(t)
		files := certs.issue("n1", "127.0.0.1")
		secure := overTLS(files, files)
		split := func(cfg *Config) { cfg.ListenClientHTTPURLs = https(freeURL(t)) }
		const pause, refused = 20 * time.Millisecond, "too_many_pings"

		if got := dialPinger(t, newCluster(t, 1, configure), nil).ping(10, pause); got != refused {
			t.Errorf("plaintext: GOAWAY %q, want %q", got, refused)
		}
		if got := dialPinger(t, newCluster(t, 1, configure, secure, split), certs.config("n1")).ping(10, pause); got != refused {
			t.Errorf("TLS, only gRPC: GOAWAY %q, want %q", got, refused)
		}
		r := dialPinger(t, newCluster(t, 1, configure, secure), certs.config("n1"))
		if got := r.ping(10, pause); got != "" {
			t.Fatalf("TLS: GOAWAY %q, want none", got)
		}
		r.flood()
		if _, got, _ := r.drain(); got != refused {
			t.Errorf("TLS, a flood: GOAWAY %q, want %q", got, refused)
		}
	})
}

// flood sends 1,000 pings in one write.
func (r *badClient) flood() {
	var pings strings.Builder
	for range 1000 {
		_ = http2.NewFramer(&pings, nil).WritePing(false, [8]byte{}) // into memory
	}
	fmt.Fprint(r.conn, pings.String())
}
