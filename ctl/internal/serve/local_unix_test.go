//go:build unix

package serve

import (
	"os/exec"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestLocalKillsAllHungMembers uses two processes that ignore SIGTERM, because the deadline must apply to each of them.
func TestLocalKillsAllHungMembers(t *testing.T) {
	var children []*child
	for range 2 {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", `trap "" TERM; echo ready; exec sleep 60`)
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		if _, err := out.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		children = append(children, &child{Process: proc.Watch(cmd)})
	}
	stopChildren(children, time.Millisecond)
	for i, c := range children {
		if err := c.Wait(); err == nil {
			t.Errorf("member %d was not killed", i+1)
		}
	}
}
