package harness_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

// diskless restarts without its records.
type diskless struct{ shortraft.Node }

func (n *diskless) Start(h consensus.Host, c consensus.Config, _ []any) { n.Node.Start(h, c, nil) }

func TestEvidence(t *testing.T) {
	const elected = "nodes 3\nelection 30s heartbeat 20ms\nset Host.SnapshotEntries 3\nclosing off\nisolate 3\ncampaign 1\nexpect leads 1\n"
	for name, c := range map[string]struct {
		protocol                    consensus.Protocol
		script, check, marks, steps string
	}{
		"a forgotten vote": {
			consensus.Protocol{New: func() consensus.Node { return new(diskless) }},
			"crash 2\nstart 2", harness.CheckTermAndVote, "member 2, member 1",
			"n1 votes for n1 in term 1\nn2 votes for n1 in term 1\nn1 becomes the leader of term 1\nn2 restarts in term 0 with the vote 0",
		},
		"a commit without a majority": {
			onTick(func(n *wrapped) { n.ReplicationQuorum = 1 }),
			"wait 50ms\nisolate 1\nput a 1", harness.CheckCommit, "member 1, entry 2",
			"n1 appends entry 2 (\"a=1\" of term 1)\nn1 commits entry 2 (\"a=1\" of term 1)",
		},
		"an older term after a snapshot": {
			onView(func(_ *wrapped, v *consensus.View) {
				if v.SnapshotIndex > 0 {
					v.LastIndex, v.Entry = v.SnapshotIndex+1, func(uint64) consensus.Entry { return consensus.Entry{Term: 1} }
				}
			}),
			"wait 50ms\ncampaign 2\nexpect leads 2\nput a 1", harness.CheckLogMatching, "member 2, entry 4", "n2 appends entry 4 (a no-op of term 1)",
		},
		"a stale read": {
			mistake{read: func(n *wrapped, id uint64) bool { n.ServeRead(id); return true }}.protocol(),
			"put a 1\nsend get a on 3\nwait 1s", harness.CheckLinearizability, "request 0, request 1, member 3, entry 2",
			"n1 completes the request \"a=1 #1\"\nn3 accepts the read \"get a #2\"\nn3 serves that read with \"a=none\", without entry 2",
		},
	} {
		c.protocol.Majorities = true
		s, err := harness.ParseScenario(elected+c.script, nil, c.protocol)
		if err != nil {
			t.Fatal(err)
		}
		r := harness.Run(c.protocol, harness.Options{Scenario: s, Film: true})
		if r.Failure == nil || r.Failure.Check != c.check {
			t.Errorf("%s: got %v, want a failure of %q", name, r.Failure, c.check)
			continue
		}
		note := r.Film.Notes[slices.IndexFunc(r.Film.Notes, func(n sim.Note) bool { return n.Kind == sim.NoteFailure })]
		steps := regexp.MustCompile(`(?m)^\S+ `).ReplaceAllString(note.Reason, "")
		if strings.Join(note.Highlights, ", ") != c.marks || !strings.HasSuffix(steps, c.steps) {
			t.Errorf("%s: the failure marks %q after these steps:\n%s", name, note.Highlights, steps)
		}
	}
}
