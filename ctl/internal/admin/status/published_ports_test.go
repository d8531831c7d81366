package status

import (
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/proxy/tcpproxy"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// The members advertise a URL at which this machine finds a member of another cluster, and later nothing.
func TestStatusBehindPublishedPorts(t *testing.T) {
	other := servertest.Start(t, 1)
	c := servertest.Start(t, 3, func(c *server.Config) { c.AdvertiseClientURLs = other.Endpoints()[0] })
	published := []string{c.Config(0).ListenClientURLs, c.Config(1).ListenClientURLs, c.Config(2).ListenClientURLs}
	all := strings.Join(published, ",")
	isHealthy := func() bool {
		out, err := holdfast(t, "status", "--endpoints", all)
		return err == nil && strings.Count(out, "http://") == 3 && !strings.Contains(out, other.Addr(0))
	}
	poll.Until(t, "a row for each member, although another cluster has the advertised URL", isHealthy)
	other.Kill(0)
	poll.Until(t, "a row for each member, although the advertised URL is closed", isHealthy)

	var out string
	poll.Until(t, "advice for the members without an endpoint", func() bool {
		var err error
		out, err = holdfast(t, "status", "--endpoints", published[0])
		return cli.ExitCode(err) == cli.ExitUnavailable && strings.Contains(out, "connected to its peers") && !strings.Contains(out, "recover") &&
			err.Error() == "2 of 3 members run, but can't be checked from this machine"
	})

	c.Kill(2)
	poll.Until(t, "one row for a member that is down", func() bool {
		out, err := holdfast(t, "status", "--endpoints", all)
		return err != nil && err.Error() == "1 of 3 members can't serve clients" && strings.Contains(out, "start the member") && !strings.Contains(out, "unlisted")
	})
	poll.Until(t, "a row for a surplus endpoint", func() bool {
		out, _ := holdfast(t, "status", "--endpoints", all+","+proc.UnusedAddress(t))
		return strings.Contains(out, "unlisted")
	})
}

// The gateway passes each connection to another member.
func TestStatusBehindGateway(t *testing.T) {
	unreachable := "http://" + proc.UnusedAddress(t)
	c := servertest.Start(t, 3, func(c *server.Config) { c.AdvertiseClientURLs = unreachable })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gateway := &tcpproxy.Proxy{Listener: l, RetryDelay: time.Minute, IgnoreHealth: true, Log: slog.New(slog.DiscardHandler)}
	for i := range 3 {
		gateway.Endpoints = append(gateway.Endpoints, tcpproxy.Endpoint{Address: strings.TrimPrefix(c.Config(i).ListenClientURLs, "http://")})
	}
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	work.Go(func() { _ = gateway.Run(t.Context()) })
	out, _ := holdfast(t, "status", "--endpoints", l.Addr().String())
	out = strings.ReplaceAll(out, "--endpoints "+l.Addr().String(), "") // in the next steps
	if strings.Count(out, l.Addr().String()) != 1 || strings.Contains(out, "swapped") || strings.Contains(out, "recover") {
		t.Errorf("want one row for the gateway, and no alarm:\n%s", out)
	}
}
