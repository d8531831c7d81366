package server

import (
	"io"
	"math"
	"net"
	"os"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/settings"
)

// underBothServers runs a test with each value of --rpc-server, or only with the value of ETCD_RPC_SERVER.
func underBothServers(t *testing.T, test func(t *testing.T, server func(*Config))) {
	names := []string{settings.RPCServerOwn, settings.RPCServerGo}
	if name := os.Getenv("ETCD_RPC_SERVER"); name != "" {
		names = []string{name}
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) { test(t, func(c *Config) { c.RPCServer = name }) })
	}
}

// dialHTTP2 opens a connection to a member and returns the member's settings.
func dialHTTP2(t *testing.T, s *Server) (*http2.Framer, *http2.SettingsFrame) {
	t.Helper()
	conn, err := net.Dial("tcp", s.ClientAddrs()[0].String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(poll.Limit))
	io.WriteString(conn, http2.ClientPreface)
	framer := http2.NewFramer(conn, conn)
	framer.WriteSettings()
	frame, err := framer.ReadFrame()
	if err != nil {
		t.Fatal(err)
	}
	return framer, frame.(*http2.SettingsFrame)
}

// OkHttp reads the limit as a signed number, and opens no stream if that is negative.
func TestAnnouncedStreamLimit(t *testing.T) {
	t.Parallel()
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		for limit, want := range map[uint32]uint32{math.MaxUint32: 0, 1 << 31: 0, 100: 100} {
			c := newCluster(t, 1, server, func(c *Config) { c.MaxConcurrentStreams = limit })
			_, announced := dialHTTP2(t, c.members[0])
			if got, ok := announced.Value(http2.SettingMaxConcurrentStreams); got != want || ok != (want != 0) {
				t.Errorf("limit %d: announced %d (%t), want %d", limit, got, ok, want)
			}
		}
	})
}
