package members

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// outlastStalls keeps a stalled process from causing an election, or the end of a transfer.
func outlastStalls(c *server.Config) { c.ElectionMS = 5000 }

func TestMoveLeaderThroughAFollower(t *testing.T) {
	cluster := servertest.Start(t, 3, outlastStalls)
	leader := cluster.Leader()
	target, down := (leader+1)%3, (leader+2)%3
	cluster.Stop(down)
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(target))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	expectRun(t, "move-leader nobody", cli.ExitNo, "there is no member")
	out := program.CombinedOutput(t, "move-leader", fmt.Sprint("n", target+1))
	if !regexp.MustCompile(`^Leadership transferred from \w+ to \w+\n$`).MatchString(out) {
		t.Errorf("a script must read only the line of the transfer, got:\n%s", out)
	}
	if got := cluster.Leader(); got != target {
		t.Errorf("member %d leads, want %d", got, target)
	}
}
