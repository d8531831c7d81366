package explore

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
)

// replays checks that a run passes, and that its saved text gives the same run without a film.
func replays(t *testing.T, q *Request) *Answer {
	t.Helper()
	a, err := Play(q)
	if err != nil {
		t.Fatal(err)
	}
	s, err := sim.ParseScenario(a.Text)
	if err != nil {
		t.Fatal(err)
	}
	if r := sim.Run(sim.Options{Scenario: s}); a.Failure != nil || fmt.Sprintf("%016x", r.Hash) != a.Hash {
		t.Errorf("%s %q: %+v; the page has the hash %s, the saved scenario %016x", q.Story, q.Acts, a.Failure, a.Hash, r.Hash)
	}
	return a
}

func TestSandbox(t *testing.T) {
	a := replays(t, &Request{Sandbox: 5, Until: 10_000_000, Acts: []string{
		"at 1.000000 send put x 1 on 1 by You", "at 1.500000 partition 1 2 | 3 4 5", "at 2.500000 uncut 2-3", "at 3.000000 reconnect",
		"at 4.000000 tear 4", "at 4.000000 send put x 2 on 2 by You", "at 4.500000 start 4", "at 5.000000 rot 2 payload garbage pick 5",
		"at 5.100000 crash 2", "at 5.200000 start 2", "at 6.000000 pause 3 1s", "at 8.000000 add 6", "at 9.000000 send get x on 6 by You",
	}})
	if read := a.Film.Asked[3]; read.Value != "2" || a.Command != "holdfast sim --scenario scenario.txt" {
		t.Errorf("%+v, %s", read, a.Command)
	}
	for _, q := range []Request{
		{Sandbox: 5}, {Sandbox: 5, Until: freeMax + 1}, {Story: "minority", Until: freeMax + 1_000_001, Acts: []string{"at 1 crash 1"}}, {Sandbox: 99, Until: 1}, {Sandbox: -1, Until: 1},
		{Sandbox: 3, Until: 1, Acts: []string{"crash 1"}}, {Sandbox: 3, Until: 1, Acts: []string{"at 1 crash 1\nwait 100m"}},
	} {
		if _, err := Play(&q); err == nil {
			t.Errorf("%+v was played", q)
		}
	}
}

// TestCrashInLesson crashes a member at the last step of every lesson, and in the middle of one. The narration must
// stop there, and the run must pass.
func TestCrashInLesson(t *testing.T) {
	narration := func(a *Answer) []sim.Note {
		return slices.DeleteFunc(slices.Clone(a.Film.Notes), func(n sim.Note) bool { return n.Kind != sim.NoteTell && n.Kind != sim.NoteQuestion })
	}
	for _, tale := range Tales() {
		if tale.Lesson == 0 || tale.Name == SearchLesson { // that lesson refuses actions
			continue
		}
		whole, err := Play(&Request{Story: tale.Name})
		if err != nil {
			t.Fatal(err)
		}
		steps := narration(whole)
		if tale.Name == "minority" {
			steps = steps[:2]
		}
		at := steps[len(steps)-1].At
		a := replays(t, &Request{Story: tale.Name, Until: at + 500_000, Acts: []string{fmt.Sprintf("at %d.%06d crash 1", at/1e6, at%1e6)}})
		if got := narration(a); len(got) != len(steps) {
			t.Errorf("%s has %d steps, want %d", tale.Name, len(got), len(steps))
		}
	}
}

// longSandbox is a sandbox of the greatest size and length, with actions at equal intervals. Half of them are writes.
func longSandbox(actions int) *Request {
	q := &Request{Sandbox: 9, Until: freeMax}
	for i := range actions {
		n := i/8%9 + 1
		write := fmt.Sprintf("send put x %d on %d by You", i, n%9+1)
		step := []string{write, fmt.Sprint("crash ", n), write, fmt.Sprint("start ", n), write, fmt.Sprint("isolate ", n), write, "reconnect"}[i%8]
		q.Acts = append(q.Acts, fmt.Sprintf("at %.6f %s", 1+58*float64(i+1)/float64(actions), step))
	}
	return q
}

// BenchmarkSandbox measures the response to the last action of a long run.
func BenchmarkSandbox(b *testing.B) {
	for _, actions := range []int{1, 40, 200} {
		b.Run(fmt.Sprint("actions=", actions), func(b *testing.B) {
			for b.Loop() {
				a, err := Play(longSandbox(actions))
				if err != nil || a.Failure != nil {
					b.Fatal(err, a)
				}
				text, err := json.Marshal(a)
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(len(text)), "JSON-bytes")
				b.ReportMetric(float64(a.Events), "events")
			}
		})
	}
}

// TestPaperSandbox: an isolated follower keeps its term with pre-vote, and raises it in the paper's Raft. An isolated leader
// steps down only with CheckQuorum.
func TestPaperSandbox(t *testing.T) {
	for _, paper := range []bool{false, true} {
		a := replays(t, &Request{Sandbox: 3, Paper: paper, Until: 3_000_000, Acts: []string{"at 1 isolate 1", "at 1 isolate 2"}})
		var term uint64
		leads := map[uint8]bool{}
		for _, look := range a.Film.Looks {
			if look.At < 3_000_000 {
				term, leads[look.Node] = max(term, look.Term), look.Role == "leader"
			}
		}
		preVotes := slices.ContainsFunc(a.Film.Frames, func(f sim.FilmedFrame) bool { return f.Kind == "RequestPreVote" })
		if leader := leads[1] || leads[2] || leads[3]; preVotes == paper || (term > 3) != paper || leader != paper {
			t.Errorf("paper %v: pre-votes %v, highest term %d, a leader %v", paper, preVotes, term, leader)
		}
	}
}

// TestSandboxShowsTheWait: a member with a replaced disk waits for a quorum, and a crashed member can be removed.
func TestSandboxShowsTheWait(t *testing.T) {
	q := Request{Sandbox: 3, Until: 16_000_000, Acts: []string{
		"at 1 crash 2", "at 1 crash 3", "at 1.1 replace-disk 3 for 1ms", "at 8 start 2", "at 12 crash 3", "at 13 remove 3",
	}}
	replays(t, &q)
	for at, want := range map[int64]string{
		1_101_001:  "its disk is empty",
		6_000_000:  "it repeats that check for 5 s",
		6_500_000:  "It waits until a leader and a majority of the voters, not counting n3, readmit it.",
		7_900_000:  "Not running Raft now: n2. There is no leader now.",
		11_900_000: "n3 is a follower",
		15_900_000: "it was removed",
	} {
		q.Why = &sim.Subject{Kind: "member", Node: 3, At: at}
		if text := strings.Join(mustPlay(t, q).Why.Text, " "); !strings.Contains(text, want) {
			t.Errorf("at %d: want %q in: %s", at, want, text)
		}
	}
}
