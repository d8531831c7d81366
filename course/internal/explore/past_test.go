package explore

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
)

// pageActions has an example of each step that the page's buttons write. n3 is down, and n1 and n2 are up.
var pageActions = []string{
	"send put x 2 on 1 by You", "send get x on 1 by You", "start 3", "replace-disk 3 for 1ms", "rot 2 payload garbage pick 2",
	"crash 2", "pause 2 1s", "isolate 2", "campaign 2", "tear 2", "slowdisk 2 100ms for 2s", "promote 2", "transfer 1 2", "remove 2",
	"cut 1-2", "cut 1>2 for 2us", "uncut 1-2", "delay 1>2 50ms", "add 6", "reconnect", "partition 1 | 2 3",
}

// traceBefore returns the lines of a run's trace before a time in seconds.
func traceBefore(t *testing.T, q Request, seconds float64) (lines []string) {
	t.Helper()
	o, err := q.options()
	if err != nil {
		t.Fatal(err)
	}
	var trace bytes.Buffer
	o.Trace, o.Film = &trace, false
	sim.Run(o)
	for line := range strings.Lines(trace.String()) {
		first, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		if at, err := strconv.ParseFloat(first, 64); err == nil && at >= seconds {
			break
		}
		lines = append(lines, line)
	}
	return lines
}

func TestActionKeepsThePast(t *testing.T) {
	for _, q := range []Request{
		{Sandbox: 3, Until: 1_100_000, Acts: []string{"at 0.7 send put x 1 on 1 by You", "at 0.9 crash 3"}},
		{Story: "one-put", Until: 1_100_000, Acts: []string{"at 0.02 crash 3"}},
	} {
		want := traceBefore(t, q, 1)
		if len(want) < 100 {
			t.Fatalf("the trace has only %d lines", len(want))
		}
		for _, action := range pageActions {
			acted := q
			acted.Acts = append(slices.Clone(q.Acts), "at 1 "+action)
			if !slices.Equal(traceBefore(t, acted, 1), want) {
				t.Errorf("%q changes the run before it, in %+v", action, q)
			}
		}
	}
}

// TestPageActionsAreListed keeps pageActions complete: it finds the steps with arguments in the page's source.
func TestPageActionsAreListed(t *testing.T) {
	source, err := os.ReadFile("web/hand.js")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile("\", `([a-z-]+) \\$").FindAllSubmatch(source, -1)
	if len(steps) < 10 {
		t.Fatalf("found only %d steps", len(steps))
	}
	for _, step := range steps {
		if !slices.ContainsFunc(pageActions, func(a string) bool { return strings.HasPrefix(a, string(step[1])+" ") }) {
			t.Errorf("pageActions lacks %s", step[1])
		}
	}
}

// TestReplaceDisk: the member rejoins as a voter with the cluster's data, although no member has published client URLs.
func TestReplaceDisk(t *testing.T) {
	for name, before := range map[string]string{
		"follower":       "wait 1s\ncrash 3",
		"leader":         "wait 1s\ntransfer leader 3\nexpect leader 3\ncrash 3",
		"twice":          "wait 1s\nreplace-disk 3\nwait 10s\ncrash 3",
		"without quorum": "wait 1s\ncrash 2 for 3s\ncrash 3",
		"early":          "crash 3",
	} {
		s, err := sim.ParseScenario(fmt.Sprintf(sandboxHead, 3) + "campaign 1\nexpect leader 1\nput x 1\n" + before + `
replace-disk 3 for 1ms
expect local x 1 on 3 within 20s
expect voters 1 2 3 on 3
wait 1s
crash 1
put x 2 on 3`)
		if err != nil {
			t.Fatal(err)
		}
		var trace strings.Builder
		if r := sim.Run(sim.Options{Scenario: s, Trace: &trace}); r.Failure != nil {
			t.Errorf("%s: %s", name, r.Failure.Text)
		}
		// A member that has served must not start as a founder again. The early one has not served.
		if known := strings.Contains(trace.String(), "member 3 has already been bootstrapped"); known != (name != "early") {
			t.Errorf("%s: the peers know that the member has had data: %v", name, known)
		}
	}
}
