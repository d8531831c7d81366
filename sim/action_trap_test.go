package sim

import (
	"regexp"
	"strings"
	"testing"
)

func TestTrapShowsWhenAndWhereItSprang(t *testing.T) {
	const text = "closing off\ncampaign 1\nput a 1\nat 4 trap 2 error sync in data/N.wal\ntrap 3 error remove in data/super\nat 5 put a 2\nwait 1s\n"
	var trace strings.Builder
	r := Run(Options{Scenario: mustParse(t, text), Trace: &trace})
	want := regexp.MustCompile(`^at 5\.0\d* n2: (error at sync data/[0-9a-f]+\.wal in wal\.\S+ < .*replica\..*)$`)
	if r.Failure != nil || len(r.Traps) != 1 || !want.MatchString(r.Traps[0]) {
		t.Fatalf("got the traps %q and the failure %v", r.Traps, r.Failure)
	}
	if line := "trap springs: " + want.FindStringSubmatch(r.Traps[0])[1]; !strings.Contains(trace.String(), line) {
		t.Errorf("the trace lacks %q", line)
	}
}
