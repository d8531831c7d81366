package batching

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/server/batch"
)

func gateFor(t testing.TB, text string, clock func() int64) *Gate {
	t.Helper()
	c, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	g, err := NewGate(c, clock)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// scripted returns its decision, and records what it was told.
type scripted struct {
	decision batch.Decision
	commands batch.Commands
	entries  batch.Entries
}

func (s *scripted) Propose(c batch.Commands) batch.Decision { s.commands = c; return s.decision }
func (s *scripted) Sync(e batch.Entries) batch.Decision     { s.entries = e; return s.decision }

func scriptedGate(t *testing.T, d batch.Decision, now *int64) (*Gate, *scripted) {
	g, s := gateFor(t, "at-once", func() int64 { return *now }), &scripted{decision: d}
	g.policy = s
	return g, s
}

func TestWaitCannotBeExtended(t *testing.T) {
	g, s := scriptedGate(t, batch.Decision{Wait: time.Millisecond}, new(int64))
	for _, q := range []struct {
		ask     func() (bool, Timer)
		release func()
	}{
		{func() (bool, Timer) { return g.HoldCommands(1, 1, 0) }, func() { g.Proposed(1, 1) }},
		{func() (bool, Timer) { return g.HoldEntries(1, 1, false) }, func() { g.Writing(1) }},
	} {
		s.decision.Wait = time.Millisecond
		_, stale := q.ask()
		s.decision.Wait = 0
		if hold, _ := q.ask(); hold {
			t.Fatal("the policy could not end its wait")
		}
		q.release()
		s.decision.Wait = time.Second
		_, timer := q.ask()
		g.TimerEnded(stale.ID)
		if hold, second := q.ask(); !hold || timer.Wait != time.Second || second.Wait != 0 {
			t.Fatalf("hold %v, timers %v and %v; want a hold with one timer", hold, timer, second)
		}
		g.TimerEnded(timer.ID)
		if hold, _ := q.ask(); hold {
			t.Fatal("the queue is held after its deadline")
		}
	}
}

func TestWaitCanBeShortened(t *testing.T) {
	var now int64
	g, s := scriptedGate(t, batch.Decision{Wait: time.Second}, &now)
	g.HoldCommands(1, 1, 0)
	now, s.decision.Wait = 400_000, 600*time.Millisecond
	if hold, timer := g.HoldCommands(1, 1, 0); !hold || timer.Wait != 0 {
		t.Fatalf("the same deadline: hold %v, timer %v; want a hold without a new timer", hold, timer)
	}
	s.decision.Wait = time.Millisecond
	_, timer := g.HoldCommands(1, 1, 0)
	g.TimerEnded(timer.ID)
	if hold, _ := g.HoldCommands(1, 1, 0); hold || timer.Wait != time.Millisecond {
		t.Fatalf("an earlier deadline: hold %v after the timer %v", hold, timer)
	}
}

func TestInvalidDecisionsAreIgnored(t *testing.T) {
	for _, d := range []batch.Decision{{Wait: batch.WaitMax + 1}, {Wait: -1}, {Wait: 1, Max: -1}} {
		g, _ := scriptedGate(t, d, new(int64))
		commands, _ := g.HoldCommands(1, 1, 0)
		err := g.TakeError()
		entries, _ := g.HoldEntries(1, 1, false)
		if commands || entries || g.CommandsMax(7) != 7 || g.Writing(1) != 0 {
			t.Errorf("%+v had an effect", d)
		}
		if err == nil || !strings.Contains(err.Error(), "Propose returned") || g.TakeError() != nil {
			t.Errorf("%+v: %v; want one report", d, err)
		}
	}
}

func TestPolicySeesCountsAndTimes(t *testing.T) {
	now := int64(5)
	g, s := scriptedGate(t, batch.Decision{}, &now)
	g.Proposed(100, 1)
	g.Lead(3)
	g.Tick()
	g.Proposed(2, 10)
	g.Proposed(4, 11)
	g.HoldCommands(7, 70, 10)
	if want := (batch.Commands{Now: 5000, Count: 7, Bytes: 70, InFlight: 4, Term: 3, Committed: 2, Ticks: 1}); s.commands != want {
		t.Errorf("%+v, want %+v", s.commands, want)
	}
	for _, entries := range []int{2, 0} { // the second write has only a commit index
		g.Writing(entries)
		now++
		g.Written()
	}
	g.HoldEntries(1, 9, false)
	if want := (batch.Entries{Now: 7000, Count: 1, Bytes: 9, LastBegan: 5000, LastEnded: 6000}); s.entries != want {
		t.Errorf("%+v, want %+v", s.entries, want)
	}
}

func TestDefaultDoesNotAllocate(t *testing.T) {
	var now int64
	g, index := gateFor(t, "", func() int64 { now += 5000; return now }), uint64(0)
	if n := testing.AllocsPerRun(100, func() {
		g.HoldCommands(1, 0, index)
		index++
		g.Proposed(1, index)
		g.HoldEntries(1, 1, false)
		g.Writing(1)
		g.Written()
	}); n > 0 {
		t.Errorf("%v allocations per write", n)
	}
}

var parseErrors = map[string]string{
	"": "", "group": "", "none": "", "16k": "", "each+interval=2ms": "", "always+at-once": "",
	"sometimes":    `unknown policy "sometimes"; use one of: group, always, interval=DURATION, gathered,`,
	"interval=2s":  "at most 1s",
	"each=3":       "takes no argument",
	"each+16k":     "cannot combine",
	"always+group": "cannot combine",
}

func TestParse(t *testing.T) {
	for text, want := range parseErrors {
		if _, err := Parse(text); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// FuzzParse: each accepted text is a policy that runs.
func FuzzParse(f *testing.F) {
	for text := range parseErrors {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := Parse(text); err != nil {
			return
		}
		g := gateFor(t, text, func() int64 { return 0 })
		g.HoldCommands(1, 1, 0)
		g.HoldEntries(1, 1, false)
		if err := g.TakeError(); err != nil {
			t.Error(err)
		}
	})
}
