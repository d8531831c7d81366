package grpcproxy

import (
	"io"
	"math"
	"net"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// OkHttp reads the limit as a signed number, and opens no stream if that is negative.
func TestAnnouncedStreamLimit(t *testing.T) {
	member := servertest.Start(t, 1).Addr(0)
	for limit, want := range map[uint32]uint32{math.MaxUint32: 0, 1 << 31: 0, 100: 100} {
		p := startProxy(t, member, func(c *Config) { c.MaxConcurrentStreams = limit })
		conn := must(net.Dial("tcp", p.Addr()))(t)
		conn.SetDeadline(time.Now().Add(poll.Limit))
		io.WriteString(conn, http2.ClientPreface)
		framer := http2.NewFramer(conn, conn)
		framer.WriteSettings()
		announced := must(framer.ReadFrame())(t).(*http2.SettingsFrame)
		if got, ok := announced.Value(http2.SettingMaxConcurrentStreams); got != want || ok != (want != 0) {
			t.Errorf("limit %d: announced %d (%t), want %d", limit, got, ok, want)
		}
		conn.Close()
	}
}
