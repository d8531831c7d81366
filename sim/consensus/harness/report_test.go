package harness_test

import (
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/consensus/shortraft"
)

func TestStackOverflowNamesItsSeed(t *testing.T) {
	if os.Getenv("OVERFLOW_STACK") != "" {
		debug.SetMaxStack(1 << 20)
		var recurse func(*wrapped)
		recurse = func(n *wrapped) { recurse(n) }
		harness.Test(t, onTick(recurse), harness.Search{Options: harness.Options{Seed: 4711}, Seeds: 1})
		return
	}
	c := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	c.Env = append(c.Environ(), "OVERFLOW_STACK=1", "GODEBUG=")
	if out, err := c.CombinedOutput(); !regexp.MustCompile(`\[running.*seed\W+4711`).Match(out) {
		t.Errorf("%v: %s", err, out)
	}
}

func TestNondeterminismHasItsTime(t *testing.T) {
	runs := 0
	r := harness.Run(onTick(func(n *wrapped) {
		runs++
		n.Send(1, runs)
	}), harness.Options{Seed: 1, Twice: true})
	if f := r.Failure; f == nil || f.Check != harness.CheckNondeterminism || f.At == 0 {
		t.Errorf("got %v", f)
	}
}

func TestFailedExpectationShowsItsSubject(t *testing.T) {
	for steps, want := range map[string]string{
		"claim state 2 vote 3":                        "voted for 1",
		"send put b 2\nexpect not committed b for 1s": "was committed at index 3",
	} {
		r := play(t, shortraft.Protocol, led+"expect leads 1 # else: harm\n"+steps)
		if r.Failure == nil || !strings.Contains(r.Failure.Text, want) {
			t.Errorf("got %v, want %q", r.Failure, want)
		}
		if trace := strings.Join(r.Recent, "\n"); !strings.Contains(trace, "met: expect leads 1\n") {
			t.Errorf("want the met expectation without its comment:\n%s", trace)
		}
	}
}

func TestElectionsNeedAView(t *testing.T) {
	hidden := consensus.Protocol{New: func() consensus.Node { return struct{ consensus.Node }{shortraft.Protocol.New()} }}
	for want, p := range map[bool]consensus.Protocol{true: shortraft.Protocol, false: hidden} {
		r := play(t, p, "put a 1")
		for _, f := range sim.Figures() {
			if _, known := f.Of(r.Metrics.Window(sim.WholeRun)); f.Name == "elections" && known != want {
				t.Errorf("with a view: %v; the figure is known: %v", want, known)
			}
		}
	}
}
