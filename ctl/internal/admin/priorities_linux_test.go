package admin

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/testpty"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// notesAtTerminal runs a command whose standard error is a terminal, and returns the text on that terminal.
func notesAtTerminal(t *testing.T, args ...string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	screen, terminal, err := testpty.Open()
	check(err)
	defer screen.Close()

	root := program.Root()
	root.SetOut(io.Discard)
	root.SetErr(terminal)
	root.SetArgs(args)
	err = root.Execute()
	terminal.Close()
	check(err)
	text, _ := io.ReadAll(screen) // the text ends with EIO
	return string(text)
}

func TestPrioritiesAtATerminal(t *testing.T) {
	cluster := servertest.Start(t, 1, func(c *server.Config) { c.LeaderPriority = -7 })
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(0))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	if got := notesAtTerminal(t, "status"); !strings.Contains(got, "leader priorities: -7 at n1") {
		t.Errorf("status lacks the priority:\n%s", got)
	}
}

func TestNoteOfTransferAtATerminal(t *testing.T) {
	cluster := servertest.Start(t, 2, outlastStalls)
	leader := cluster.Leader()
	target := 1 - leader
	t.Setenv("HOLDFAST_ENDPOINTS", cluster.Addr(leader))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	want := fmt.Sprintf("n%d is now the leader, instead of n%d. Leadership will not return", target+1, leader+1)
	if got := notesAtTerminal(t, "move-leader", fmt.Sprint("n", target+1)); !strings.Contains(got, want) {
		t.Errorf("want %q in:\n%s", want, got)
	}
	if got := notesAtTerminal(t, "move-leader", fmt.Sprint("n", target+1)); !strings.Contains(got, "was already the leader.") {
		t.Errorf("a repeated move lacks its note:\n%s", got)
	}
	if got := notesAtTerminal(t, "move-leader", fmt.Sprint("n", target+1), "-o", "json"); got != "" {
		t.Errorf("JSON has a note:\n%s", got)
	}
}
