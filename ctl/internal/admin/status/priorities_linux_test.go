package status

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestPrioritiesAtATerminal(t *testing.T) {
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.LeaderPriority = -7 })
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	if got := program.StderrAtTerminal(t, "status"); !strings.Contains(got, "leader priorities: -7 at n1") {
		t.Errorf("status lacks the priority:\n%s", got)
	}
}
