// Package stage has the checks of the lab "raft". A check is a script, a search or a kind of random run. A script runs with
// fixed seeds, so only the random runs depend on the set of seeds that a lecturer chooses.
// The checks see a solution only through package consensus, so they know none of its messages or records.
//
// A script must pass with every seed and every design that the handout allows. Most scripts therefore set a long
// election timeout, and choose each leader with "campaign". A comment at the end of an expectation describes the harm
// if that expectation fails: "# else: SENTENCE", or "# unsafe: SENTENCE" for a safety check. If a line with
// "# optional: TEXT" fails, the rest of the script doesn't apply to the design, and the run passes.
package stage

import (
	"embed"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/sim/consensus/harness"
)

//go:embed scenarios
var scenarios embed.FS

// Stage is a part of the lab with a score of its own.
type Stage struct {
	Name string
	// Checks returns the checks, beginning with the check that only an implementation of the stage's feature passes.
	Checks func() []Check
}

// Check is a script, a search from the end of a script, or else random runs.
type Check struct {
	Name, About string
	Script      string

	seeds  int
	write  func(seed uint64) string // nil except in a family, whose Script is that of seed 1
	costly bool                     // no run is repeated to detect nondeterminism
	large  bool                     // the runs have a budget for their messages
	random harness.Options
	bounds *bounds // nil except in a search

	hangAfter time.Duration // see Job.Calls
}

// seedsPerSet separates the sets of seeds. No check has more seeds.
const seedsPerSet = 1000

// randomSeeds is the number of runs in a check of random runs.
const randomSeeds = 300

const (
	networkFaults = "partition loss delay duplicate pause clock"
	allFaults     = ""
	variety       = "Host.VariedPercent=25 Host.SnapshotBytesMax=1024 Load.CommandBytesMax=512 "
	noReads       = "Load.ReadPercent=0 "
	noSnapshots   = "Host.SnapshotEntries=0 "
)

var (
	electionScripts    = scripts("first-leader lone-candidate no-majority one-vote two-candidates late-votes timeouts patient-voter stale-leader silent-leader stale-heartbeats stale-candidate refused-candidate newer-term")
	replicationScripts = scripts("agreement lone-leader no-quorum half-quorum prompt-commit outdated-candidates hopeless-candidate long-repair stale-tail late-append unanswered-entry longer-follower late-replies lost-replies rejecting-follower outdated-rival hasty-candidate returning-candidate stale-commit first-conflict figure-7 figure-8")
	persistenceScripts = scripts("power-loss durable-vote durable-term unsynced-vote unsynced-follower unsynced-leader unsynced-alone unsynced-term unsynced-conflict replaced-entries returning-leader idle-restart")
	snapshotScripts    = scripts("compaction empty-log busy-snapshots late-snapshot lost-snapshot unsynced-snapshot prefix-snapshot conflicting-suffix compacted-figure-7 compacted-follower snapshot-boundary snapshot-heartbeat slow-snapshot overtaken-snapshot snapshot-term snapshot-last-term stale-snapshot relayed-snapshot")
	readScripts        = scripts("read-only lone-reader deposed-reader new-leader-read late-confirmation restarted-reader forgotten-reads late-requests refused-reader returning-reader lagging-reader busy-reader")
)

// Stages lists the stages in order.
var Stages = []Stage{
	{"election", sync.OnceValue(electionChecks)},
	{"replication", sync.OnceValue(replicationChecks)},
	{"persistence", sync.OnceValue(persistenceChecks)},
	{"snapshots", sync.OnceValue(snapshotChecks)},
	{"reads", sync.OnceValue(readChecks)},
}

func electionChecks() []Check {
	return slices.Concat(
		electionScripts(),
		[]Check{
			script("tied-votes", 300), // a timeout that is chosen only once ties in one run of 20
			script("long-outage", 1),
			generated("sizes-timeouts", "In clusters of one to five members with various timeouts, a bare majority elects a leader and keeps that leader.", withVotes, 10, (*author).keepLeader),
			sizes("sizes-elections", "In clusters of one to five members, any majority elects a leader, and one member fewer doesn't.", withVotes),
		},
		electionSearches(),
		random("random-elections", "Random partitions, lost, late and duplicated messages, pauses and wrong clocks.", networkFaults, noSnapshots+"Load.Clients=0"),
	)
}

func replicationChecks() []Check {
	return slices.Concat(
		replicationScripts(),
		[]Check{longFigure8()},
		[]Check{
			family("quiet-network", "A write needs one follower, and messages are lost or late. No write follows until it commits. Followers then receive writes.", withLog, (*author).stalls),
			sizes("sizes-writes", "Like `sizes-elections`, and any majority commits a write.", withLog),
			backlogs("backlog-writes", "Long series of lost messages, conflicting entries, terms or writes, and a large command.", withLog,
				missedEntries(0), (*author).lostRequests, (*author).lostReplies, (*author).conflictingEntries, (*author).longSilence, (*author).manyTerms, (*author).largeCommand, endlessWrites("slow $L-$F 15ms")),
			mixed("mixed-network", "Campaigns, writes, partitions and late messages in quick succession, with one to five members.", withLog, 100),
			generated("unequal-members", "The members' timeouts and options differ. The leader fails when an outdated member returns.", withLog, 30, (*author).unequalElections),
			large("large-writes", "A follower catches up on commands of up to 1 MiB, despite slow links, lost and repeated messages, and new leaders.", withLog),
			varied("varied-writes", "Like `mixed-network`, `large-writes` and the scripts, with commands of all sizes, and other parameters at each member.", withLog, replicationScripts()),
		},
		replicationSearches(),
		random("random-network", "Clients write during the faults of `random-elections`.", networkFaults, noReads+noSnapshots),
	)
}

func persistenceChecks() []Check {
	return slices.Concat(
		persistenceScripts(),
		[]Check{
			script("long-replay", 1),
			family("quiet-crashes", "Like `quiet-network`, with restarts and slow disks.", withDisk, (*author).stalls),
			sizes("sizes-crashes", "Like `sizes-writes`, and the majority has a slow disk and restarts.", withDisk),
			backlogs("backlog-crashes", "Long series of unsynced writes, records or restarts. All members then lose power.", withDisk,
				unsyncedWrites("$F"), unsyncedWrites("$L"), missedEntries(0), (*author).lostRequests, (*author).conflictingEntries, (*author).manyTerms, (*author).largeCommand, endlessWrites("slowdisk $F 15ms"), endlessWrites("slowdisk $L 15ms")),
			interrupted("interrupted-writes", "The scripts so far, with power cuts at some writes, after which the last messages arrive again. Only safety counts.", withDisk,
				4, slices.Concat(persistenceScripts(), replicationScripts(), electionScripts())),
			mixed("mixed-crashes", "Like `mixed-network`, with slow disks and the power cuts of `interrupted-writes`.", withDisk, 200),
			large("large-crashes", "Like `large-writes`, with power cuts and slow disks.", withDisk),
			varied("varied-crashes", "Like `varied-writes`, with the power cuts of `interrupted-writes`.", withDisk, slices.Concat(persistenceScripts(), replicationScripts())),
		},
		persistenceSearches(),
		random("random-crashes", "Clients write during all faults, including power cuts and slow disks.", allFaults, noReads+noSnapshots),
	)
}

func snapshotChecks() []Check {
	return slices.Concat(
		snapshotScripts(),
		[]Check{script("repeated-snapshot", 100)}, // the snapshot must be the last of the repeated messages
		[]Check{
			script("torn-snapshot", 150), // the power must fail at one particular write
			family("quiet-snapshots", "Like `quiet-crashes`, with snapshots.", withSnapshots, (*author).stalls),
			sizes("sizes-snapshots", "Like `sizes-crashes`, with snapshots.", withSnapshots),
			backlogs("backlog-snapshots", "Backlogs with many snapshots, with long logs after a snapshot, and with a large snapshot.", withSnapshots,
				missedEntries(3), missedEntries(600), (*author).lostReplies, (*author).conflictingEntries, (*author).longSilence, (*author).largeSnapshot, endlessWrites("slowdisk $F 15ms")),
			interrupted("interrupted-snapshots", "Like `interrupted-writes`, with snapshots.", withSnapshots,
				2, slices.Concat(snapshotScripts(), snapshotScripts(), persistenceScripts(), replicationScripts())),
			mixed("mixed-snapshots", "Like `mixed-crashes`, with snapshots.", withSnapshots, 200),
			large("large-snapshots", "Like `large-crashes`, with snapshots of up to 1 MiB, which newer snapshots replace during a transfer.", withSnapshots),
			varied("varied-snapshots", "Like `varied-crashes`, with snapshots of all sizes.", withSnapshots, snapshotScripts()),
		},
		snapshotSearches(),
		random("random-snapshots", "Clients write during all faults, with a snapshot after every five entries.", allFaults, noReads+"Host.SnapshotEntries=5"),
	)
}

func readChecks() []Check {
	return slices.Concat(
		readScripts(),
		[]Check{
			family("quiet-reads", "Like `quiet-snapshots`, with concurrent reads at all members during and after the faults.", withReads, (*author).stalls),
			family("replayed-reads", "An outdated leader or follower receives reads, and copies of the messages of earlier reads.", withReads, (*author).echoes),
			family("handover-reads", "A new leader and its follower receive reads while the first commit of the term is delayed.", withReads, (*author).handover),
			sizes("sizes-reads", "Like `sizes-snapshots`, with reads at all members.", withReads),
			backlogs("backlog-reads", "Many concurrent or unconfirmed reads, and reads behind many writes.", withReads,
				(*author).concurrentReads, (*author).unconfirmedReads, missedEntries(0), (*author).conflictingEntries, endlessWrites("slow $L-$F 15ms")),
			interrupted("interrupted-reads", "Like `interrupted-snapshots`, with a read after each write and election.", withReads,
				2, slices.Concat(readScripts(), readScripts(), snapshotScripts())),
			mixed("mixed-reads", "Like `mixed-snapshots`, with reads.", withReads, 150),
			large("large-reads", "Like `large-snapshots`, with reads.", withReads),
			varied("varied-reads", "Like `varied-snapshots`, with reads.", withReads, readScripts()),
		},
		readSearches(),
		random("random-reads", "Clients read and write during all faults, with snapshots in some runs.", allFaults, "Load.ReadPercent=50"),
	)
}

// scripts returns a function that reads the named scripts.
func scripts(names string) func() []Check {
	return func() (checks []Check) {
		for name := range strings.FieldsSeq(names) {
			checks = append(checks, script(name, 20))
		}
		return checks
	}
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

func random(name, about, faults, settings string) []Check {
	o := harness.Options{Faults: strings.Fields(faults), Set: map[string]string{}}
	for setting := range strings.FieldsSeq(variety + settings) {
		key, value, _ := strings.Cut(setting, "=")
		o.Set[key] = value
	}
	return []Check{{Name: name, About: about, seeds: randomSeeds, random: o}}
}
