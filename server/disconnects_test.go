package server

import (
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

const disconnectedLine = `"msg":"disconnected a client"`

func awaitDisconnection(t *testing.T, log *syncBuffer, conn net.Conn, reason string) {
	t.Helper()
	awaitLog(t, log, fmt.Sprintf(`"remote-addr":"%s","reason":"%s`, conn.LocalAddr(), reason))
}

// Clients that leave by themselves get no line, and a client that repeats an offense gets one.
func TestPingFloodIsLoggedOnce(t *testing.T) {
	forEachRPCServer(t, func(t *testing.T, configure func(*Config), log *syncBuffer) {
		c := newCluster(t, 1, configure)
		cli := c.client()
		if _, err := cli.Put(within(t, poll.Limit), "k", "v"); err != nil {
			t.Fatal(err)
		}
		cli.Close()
		web := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		page, err := web.Get(c.configs[0].AdvertiseClientURLs + "/version")
		if err != nil {
			t.Fatal(err)
		}
		page.Body.Close()

		for i := range 3 {
			r := dialPinger(t, c, nil)
			r.ping(10, 0)
			r.conn.Close()
			if i == 0 {
				awaitDisconnection(t, log, r.conn, "too many pings")
			}
		}
		c.stop()
		if n := strings.Count(log.String(), disconnectedLine); n != 1 {
			t.Errorf("%d lines about disconnections, want 1:\n%s", n, log)
		}
	})
}

func TestUnansweredPingIsLogged(t *testing.T) {
	forEachRPCServer(t, func(t *testing.T, configure func(*Config), log *syncBuffer) {
		c := newCluster(t, 1, configure, func(cfg *Config) { cfg.KeepAliveInterval, cfg.KeepAliveTimeout = time.Second, time.Second })
		awaitDisconnection(t, log, dialPinger(t, c, nil).conn, "no response to a ping")
	})
}

func TestIncompleteRequestIsLogged(t *testing.T) {
	forEachRPCServer(t, func(t *testing.T, configure func(*Config), log *syncBuffer) {
		for _, sent := range []string{"P", http2.ClientPreface, "GET /version HTTP/1.1\r\nHost: localhost\r\n"} {
			c := newCluster(t, 1, configure, func(cfg *Config) { cfg.Seams.HandshakeTimeout = 200 * time.Millisecond })
			conn, err := net.Dial("tcp", strings.TrimPrefix(c.configs[0].AdvertiseClientURLs, "http://"))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			io.WriteString(conn, sent)
			awaitDisconnection(t, log, conn, "the client sent no complete handshake or request")
		}
	})
}

// The client's flow-control windows are open, so the member's socket fills up.
func TestUnreadSocketIsLogged(t *testing.T) {
	forEachRPCServer(t, func(t *testing.T, configure func(*Config), log *syncBuffer) {
		c := newCluster(t, 1, configure, shortStallLimit)
		putKeys(t, c, 40, 100_000)
		r := newBadClient(t, c, http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		if err := r.framer.WriteWindowUpdate(0, 1<<30); err != nil {
			t.Fatal(err)
		}
		r.calls(8, pb.KV_Range_FullMethodName, allKeys)
		awaitDisconnection(t, log, r.conn, "the client stopped reading")
	})
}

func TestLargeWebSocketMessageIsLogged(t *testing.T) {
	t.Parallel()
	log, ctx := new(syncBuffer), within(t, poll.Limit)
	c := newCluster(t, 1, func(cfg *Config) { cfg.Logger, cfg.MaxRequestBytes = NewLogger(log, slog.LevelInfo), 1000 })
	conn, _, err := websocket.Dial(ctx, c.configs[0].AdvertiseClientURLs+"/v3/kv/put", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	_ = conn.Write(ctx, websocket.MessageText, make([]byte, 4*mib)) // the member may close the connection first
	awaitLog(t, log, disconnectedLine, "a WebSocket message exceeds")
}
