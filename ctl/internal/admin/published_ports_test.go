package admin

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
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
		return cli.ExitCode(err) == cli.ExitUnavailable && strings.Contains(out, "connected to its peers") && !strings.Contains(out, "recover")
	})
}
