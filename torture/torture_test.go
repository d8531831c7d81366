package torture

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestRoundWithAllFaults runs one short round with every fault; `make torture` does long ones. With HOLDFAST_BIN it
// tests another server, without the disk faults.
func TestRoundWithAllFaults(t *testing.T) {
	t.Setenv("ETCD_CLIENT_DEBUG", "fatal")
	c := Defaults()
	c.Dir, c.KeepDir = t.TempDir(), t.TempDir()
	c.Archive = os.Getenv(proc.BinaryVariable) == ""
	if os.Getenv(proc.BinaryVariable) != "" {
		c.Faults = FaultsOfAnyServer()
	}
	var err error
	if c.Binary, err = proc.ServerUnderTest(t.Context(), c.Dir); err != nil {
		t.Fatal(err)
	}
	result := passes(t, c, func(sum Round) bool {
		f := sum.Faults
		return f.Total() >= 5 && f[killOne]+f[killLeader]+f[killMajority]+f[killCluster] > 0 &&
			sum.Tally.OK >= 500 && sum.Events >= 500 && sum.Resumes > 0 && sum.Elections > 0
	})
	checkReport(t, c.KeepDir, result)
}

// passes runs rounds until enough has happened to mean something. Every round must pass. The first round is usually
// enough, but a round has a fixed length, so less happens in it on a busy machine.
func passes(t *testing.T, c Config, enough func(sum Round) bool) Result {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var sofar Result
	c.Rounds = 5
	c.OnRound = func(r Round) {
		t.Log(r)
		sofar.Rounds = append(sofar.Rounds, r)
		if enough(sofar.Sum()) {
			stop()
		}
	}
	result, err := Run(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	if !result.OK() {
		t.Fatalf("%v: %s", result.Class, result.Reason)
	}
	if sum := result.Sum(); !enough(sum) {
		t.Errorf("too little happened in %d rounds to mean anything; the faults: %v", len(result.Rounds), sum.Faults)
	}
	return result
}

// checkReport checks that the page and the figures are there and agree with the result.
func checkReport(t *testing.T, dir string, r Result) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(dir, reportName))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"<h1 class=\"passed\">passed</h1>", "id=\"round1\"", "class=\"kill\"", "holdfast torture --seed 1"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the report has no %q", want)
		}
	}
	text, err := os.ReadFile(filepath.Join(dir, resultName))
	if err != nil {
		t.Fatal(err)
	}
	var figures struct {
		Verdict string
		Events  []Event
		Sum     struct{ Operations Tally }
	}
	if err := json.Unmarshal(text, &figures); err != nil {
		t.Fatal(err)
	}
	if figures.Verdict != "passed" || len(figures.Events) != len(r.Events) || figures.Sum.Operations != r.Sum().Tally {
		t.Errorf("figures %+v", figures)
	}
}

func TestUnusableConfigIsRefused(t *testing.T) {
	if _, err := Run(t.Context(), Config{Binary: "x", Dir: "y"}); err == nil {
		t.Error("a test of nothing was accepted")
	}
}

func TestParseFaults(t *testing.T) {
	for text, want := range map[string]int{"all": len(Faults()), "none": 0, "": 0, "kill,cut": 2, "kill, kill": 1} {
		if got, err := ParseFaults(text); err != nil || len(got) != want {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	if _, err := ParseFaults("kill,fire"); err == nil {
		t.Error("fire was accepted")
	}
}
