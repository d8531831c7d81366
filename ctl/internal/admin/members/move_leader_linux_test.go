package members

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestNoteOfTransferAtATerminal(t *testing.T) {
	cluster := servertest.Start(t, 2, outlastStalls)
	leader := cluster.Leader()
	target := 1 - leader
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(leader))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	want := fmt.Sprintf("n%d is now the leader, instead of n%d. Leadership will not return", target+1, leader+1)
	if got := program.StderrAtTerminal(t, "move-leader", fmt.Sprint("n", target+1)); !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
	if got := program.StderrAtTerminal(t, "move-leader", fmt.Sprint("n", target+1)); !strings.Contains(got, "was already the leader.") {
		t.Errorf("a repeated move lacks its note:\n%s", got)
	}
	if got := program.StderrAtTerminal(t, "move-leader", fmt.Sprint("n", target+1), "-o", "json"); got != "" {
		t.Errorf("JSON has a note:\n%s", got)
	}
}
