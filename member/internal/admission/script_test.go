package admission

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/holdfast-db/holdfast/member/internal/window"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// TestScripts runs a follower's Controller alone. A tick is 10 ms, an election timeout 100 ticks, and a request timeout
// 700 ticks. Each command prints the decisions that follow, and the number of writes that still wait.
//
//	new [losing] [narrow]       begins with a new member, whose writes never reach the log, or whose window has 512 KiB
//	put CLIENT KiB= [n=]        submits n puts
//	compare CLIENT [n=]         submits n comparisons of a key range
//	estimate ms=                returns the estimates that were asked for
//	commit, apply               commit all admitted writes; apply all committed writes
//	tick n= [lagging=MEMBER]    delivers ticks, each with a notice of lag; member 1 is the leader
//	end-pause                   fires the timer of a pause
//	cancel CLIENT               cancels the client's requests
//	shed KiB=                   limits the size of the waiting writes
//	new-leader                  reports an election
func TestScripts(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		var m *member
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "new" {
				m = newMember()
				m.losing = d.HasArg("losing")
				if d.HasArg("narrow") {
					m.bytesWindow = window.NewBytes(512 << 10)
				}
				return ""
			}
			n := 1
			d.MaybeScanArgs(t, "n", &n)
			for range n {
				m.run(t, d)
			}
			m.flush()
			return m.report()
		})
	})
}

func (m *member) run(t *testing.T, d *datadriven.TestData) {
	number := func(name string) (value int) {
		d.MaybeScanArgs(t, name, &value)
		return value
	}
	switch d.Cmd {
	case "put":
		m.submit(d.CmdArgs[0].Key, &mvcc.PutRequest{Key: []byte("k"), Value: make([]byte, number("KiB")<<10)})
	case "compare":
		m.submit(d.CmdArgs[0].Key, guard())
	case "estimate":
		m.estimate(time.Duration(number("ms")) * time.Millisecond)
	case "commit":
		m.commit()
	case "apply":
		m.apply()
	case "tick":
		m.tick(raft.NodeID(number("lagging")))
	case "end-pause":
		m.PauseEnded()
	case "cancel":
		m.clients[d.CmdArgs[0].Key].err = context.Canceled
	case "shed":
		m.Shed(number("KiB") << 10)
	case "new-leader":
		m.LeaderChanged(third)
	default:
		t.Fatalf("unknown command %q", d.Cmd)
	}
}

// report returns the lines since its last call, with a count in place of repetitions.
func (m *member) report() string {
	var out strings.Builder
	for len(m.lines) > 0 {
		n := 1
		for n < len(m.lines) && m.lines[n] == m.lines[0] {
			n++
		}
		out.WriteString(m.lines[0])
		if n > 1 {
			fmt.Fprintf(&out, " (%d writes)", n)
		}
		out.WriteString("\n")
		m.lines = m.lines[n:]
	}
	fmt.Fprintf(&out, "waiting: %d\n", m.Waiting())
	return out.String()
}
