package grpcproxy

import (
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// warnings passes on the log's lines, and drops those that don't fit.
type warnings chan string

func (w warnings) Write(line []byte) (int, error) {
	select {
	case w <- string(line):
	default:
	}
	return len(line), nil
}

func TestPingFloodIsLogged(t *testing.T) {
	log := make(warnings, 100)
	p, _, _ := startBehindProxy(t, func(c *Config) {
		c.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	conn := must(net.Dial("tcp", p.Addr()))(t)
	defer conn.Close()
	io.WriteString(conn, http2.ClientPreface)
	framer := http2.NewFramer(conn, nil)
	framer.WriteSettings()
	for range 5 {
		framer.WritePing(false, [8]byte{})
	}
	select {
	case line := <-log:
		if want := "remote-addr=" + conn.LocalAddr().String() + ` reason="too many pings`; !strings.Contains(line, want) {
			t.Errorf("the proxy logged %s, want %s", line, want)
		}
	case <-time.After(poll.Limit):
		t.Error("the proxy logged nothing, want a line about the disconnection")
	}
}
