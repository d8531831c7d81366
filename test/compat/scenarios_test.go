package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/sim"
)

const scenarioDir = "../../sim/scenarios"

// oneSchedule names the scenario whose claims follow a single schedule to the microsecond, from the first election on.
// The founding rules have changed that election, so the released versions can only be checked for violated invariants.
const oneSchedule = "election.txt"

// lostWrites names the scenarios that expect a deposed leader's write to be lost, with the label of that write. They get
// the step of docs/reference/releases.md, because the member now resends a write that is still waiting.
var lostWrites = map[string]string{"minority.txt": "a", "old-disk-heartbeat.txt": "c"}

// TestScenariosOfReleases parses the scenario files that each release shipped, and plays those
// without background clients. The others take seconds each; package sim plays their successors,
// and every file that is still unchanged.
func TestScenariosOfReleases(t *testing.T) {
	t.Parallel()
	for _, commit := range storedReleases {
		dir := t.TempDir()
		must(t, unpack(filepath.Join("testdata", "scenarios", commit+".tar.zst"), dir))
		files, err := filepath.Glob(filepath.Join(dir, "*.txt"))
		if err != nil || len(files) == 0 {
			t.Fatalf("release %s has no scenarios: %v", commit, err)
		}
		for _, file := range files {
			t.Run(commit+"/"+filepath.Base(file), func(t *testing.T) {
				text, err := os.ReadFile(file)
				must(t, err)
				if label, ok := lostWrites[filepath.Base(file)]; ok {
					text = bytes.Replace(text, []byte("\nreconnect\n"), []byte("\nexpect answer "+label+" ambiguous\nreconnect\n"), 1)
				}
				scenario, err := sim.ParseScenario(string(text))
				must(t, err)
				current, _ := os.ReadFile(filepath.Join(scenarioDir, filepath.Base(file))) // the file may be gone
				if scenario.Clients != 0 || bytes.Equal(text, current) {
					return
				}
				if filepath.Base(file) == oneSchedule {
					wantNoViolation(t, scenario)
					return
				}
				if successor, err := sim.ParseScenario(string(current)); err == nil && len(current) > 0 {
					scenario.Seed = successor.Seed
				}
				play(t, scenario)
			})
		}
	}
}

// play requires a scenario to pass with its seed or one of the next seeds. A seed gives the same
// schedule only within one build, and some expectations depend on the schedule, so the caller
// takes the seed from the file's successor. A violated invariant fails with any seed.
func play(t *testing.T, scenario *sim.Scenario) {
	for range 20 {
		failure := sim.Run(sim.Options{Scenario: scenario}).Failure
		if failure == nil {
			return
		}
		t.Logf("seed %d: %v", scenario.Seed, failure)
		if failure.Check != "scenario" {
			break
		}
		scenario.Seed++
	}
	t.Fail()
}

func wantNoViolation(t *testing.T, scenario *sim.Scenario) {
	if failure := sim.Run(sim.Options{Scenario: scenario}).Failure; failure != nil && failure.Check != "scenario" {
		t.Error(failure)
	}
}

// TestWriteScenarios stores the scenario files of this checkout.
func TestWriteScenarios(t *testing.T) {
	if *release == "" {
		t.Skip("only with -release")
	}
	must(t, pack(scenarioDir, filepath.Join("testdata", "scenarios", *release+".tar.zst")))
}
