package admin

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestMoveLeaderThroughAFollower(t *testing.T) {
	cluster := servertest.Start(t, 3)
	leader := cluster.Leader()
	target, down := (leader+1)%3, (leader+2)%3
	cluster.Stop(down)
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(target))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	expectRun(t, "move-leader nobody", cli.ExitNo, "there is no member")
	expectRun(t, fmt.Sprint("move-leader n", target+1), 0, "Leadership transferred from ")
	if got := cluster.Leader(); got != target {
		t.Errorf("member %d leads, want %d", got, target)
	}
}
