// Package stage has the checks of the lab "raft". A check is a script or a kind of random run, and runs with many seeds.
// The checks see a solution only through package consensus, so they know none of its messages or records.
//
// A script must pass with every seed and every design that the handout allows. Most scripts therefore set a long
// election timeout, and choose each leader with "campaign". A comment at the end of an expectation describes the harm
// if that expectation fails: "# else: SENTENCE", or "# unsafe: SENTENCE" for a safety check.
package stage

import (
	"embed"
	"strings"

	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

//go:embed scenarios
var scenarios embed.FS

// Stage is a part of the lab with a score of its own.
type Stage struct {
	Name string
	// Checks begins with the check that only an implementation of the stage's feature passes.
	Checks []Check
}

// Check is a script, or else random runs.
type Check struct {
	Name, About string
	Script      string

	seeds  int
	random harness.Options
}

// seedsPerSet separates the sets of seeds. No check has more seeds.
const seedsPerSet = 1000

const (
	networkFaults = "partition loss delay duplicate pause clock"
	allFaults     = ""
	noReads       = "Load.ReadPercent=0 "
	noSnapshots   = "Host.SnapshotEntries=0 "
)

// Stages lists the stages in order.
var Stages = []Stage{
	{"election", append(
		scripts("first-leader lone-candidate no-majority one-vote two-candidates late-votes timeouts patient-voter stale-leader"),
		script("tied-votes", 300), // a timeout that is chosen only once ties in one run of 20
		random("random-elections", "Random partitions, lost, late and duplicated messages, pauses and wrong clocks.", networkFaults, noSnapshots+"Load.Clients=0"),
	)},
	{"replication", append(
		scripts("agreement lone-leader no-quorum half-quorum prompt-commit outdated-candidates hopeless-candidate long-repair stale-tail late-append unanswered-entry longer-follower late-replies figure-8"),
		longFigure8(),
		random("random-network", "Clients write during the faults of `random-elections`.", networkFaults, noReads+noSnapshots),
	)},
	{"persistence", append(
		scripts("power-loss durable-vote durable-term unsynced-vote unsynced-follower unsynced-leader unsynced-alone replaced-entries"),
		random("random-crashes", "Clients write during all faults, including power cuts and slow disks.", allFaults, noReads+noSnapshots),
	)},
	{"snapshots", append(
		scripts("compaction empty-log busy-snapshots late-snapshot lost-snapshot unsynced-snapshot prefix-snapshot"),
		script("repeated-snapshot", 100), // the snapshot must be the last of the repeated messages
		random("random-snapshots", "Clients write during all faults, with a snapshot after every five entries.", allFaults, noReads+"Host.SnapshotEntries=5"),
	)},
	{"reads", append(
		scripts("read-only lone-reader deposed-reader new-leader-read late-confirmation restarted-reader forgotten-reads late-requests"),
		random("random-reads", "Clients read and write during all faults, with snapshots in some runs.", allFaults, "Load.ReadPercent=50"),
	)},
}

func scripts(names string) (checks []Check) {
	for _, name := range strings.Fields(names) {
		checks = append(checks, script(name, 20))
	}
	return checks
}

func script(name string, seeds int) Check {
	data, err := scenarios.ReadFile("scenarios/" + name + ".txt")
	if err != nil {
		panic(err)
	}
	text := strings.ReplaceAll(string(data), "\r\n", "\n")
	title, _, _ := strings.Cut(text, "\n")
	return Check{Name: name, About: strings.TrimPrefix(title, "# "), Script: text, seeds: seeds}
}

// longFigure8 is for solutions with large batches. If one AppendEntries carries all old entries and the new leader's
// no-op, a wrong commit rule has no effect. The leader is cut off during the burst, so that a correct solution that
// resends its entries after each reply stays within the limit on messages.
func longFigure8() Check {
	c := script("figure-8", 3)
	c.Name, c.About = "figure-8-backlog", "Figure 8 with more entries of the earlier term than a batch of 1,024 holds."
	c.Script = strings.NewReplacer("150 more", "1,100 more", "burst 1 times 150 for 150ms", "cut 1-2\nburst 1 times 1100\nwait 10ms\nuncut 1-2").Replace(c.Script)
	return c
}

func random(name, about, faults, settings string) Check {
	o := harness.Options{Faults: strings.Fields(faults), Set: map[string]string{}}
	for _, setting := range strings.Fields(settings) {
		key, value, _ := strings.Cut(setting, "=")
		o.Set[key] = value
	}
	return Check{Name: name, About: about, seeds: 300, random: o}
}
