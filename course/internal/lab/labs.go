package lab

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/course/internal/lab/unit"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

//go:embed handouts scenarios skeletons
var texts embed.FS

// Lab is one exercise.
type Lab struct {
	Name  string `json:"name"`
	Topic string `json:"topic"`
	// Level is the difficulty, from 1 to 5.
	Level   int    `json:"level"`
	Title   string `json:"title"`
	Package string `json:"package"`
	// Functions are left to the student. A method is written Type.method.
	Functions []string `json:"functions"`
	// Stages are graded separately. In a lab with stages, the student writes the whole package.
	Stages []string `json:"stages,omitempty"`

	// A lab with stages may import these packages of the module. link is the text of linkFile, and unlinked is the
	// message if that file doesn't compile.
	imports        []string
	link, unlinked string

	scenarios []string
	units     []string // keys of unit.Checks
	// seeds are random runs with only these faults.
	seeds  []uint64
	faults string
}

// clusterSeeds leaves out seed 8, whose single member needs no votes.
var clusterSeeds = []uint64{1, 2, 3, 4, 5, 6, 7, 9}

// All lists the labs in the order of their difficulty.
var All = slices.SortedStableFunc(slices.Values(append(slices.Clip(Labs), Service, Raft, Store)), func(a, b *Lab) int { return a.Level - b.Level })

// Labs lists the labs that replace functions of Holdfast.
var Labs = []*Lab{
	{
		Name: "quorum", Topic: "elections", Level: 1, Title: "Majorities and joint quorums", Package: "raft",
		Functions: []string{"Configuration.majority", "Configuration.quorumIndex"},
		scenarios: []string{"single-member", "three-members", "even-split", "minority-leader", "learners", "joint-consensus"},
		units:     []string{"all-quorums", "quorum-index"},
		seeds:     clusterSeeds[:4], faults: "network,members,turnover",
	},
	{
		Name: "vote", Topic: "elections", Level: 1, Title: "Granting a vote", Package: "raft",
		Functions: []string{"entryLog.upToDate", "Node.onRequestVote"},
		scenarios: []string{"three-members", "failover", "shorter-log", "longer-older-log", "rival-candidates", "isolated-follower"},
		units:     []string{"repeated-vote", "voter-timer", "refused-candidate", "every-voter"},
		seeds:     clusterSeeds, faults: "crash,network",
	},
	{
		Name: "revisions", Topic: "MVCC", Level: 2, Title: "Revisions and reads in the past", Package: "mvcc",
		Functions: []string{"Store.writing", "Store.commit", "Store.put", "item.versionAt"},
		scenarios: []string{"single-member", "few-keys", "many-keys", "watchers", "store-snapshots"},
		units:     []string{"versions", "put-options"},
		seeds:     clusterSeeds, faults: "kill",
	},
	{
		Name: "campaign", Topic: "elections", Level: 2, Title: "Running an election", Package: "raft",
		Functions: []string{"Node.resetElectionTimer", "Node.becomeCandidate", "Node.countOwnVote", "Node.tally"},
		scenarios: []string{"single-member", "three-members", "failover", "rival-candidates", "split-votes", "isolated-follower", "transfers", "overlapping-campaigns"},
		units:     []string{"lost-election", "timeout-range", "vote-requests", "vote-quorums", "own-vote"},
		seeds:     clusterSeeds, faults: "crash,network",
	},
	{
		Name: "commit", Topic: "commit", Level: 2, Title: "The commit rule", Package: "raft",
		Functions: []string{"Node.acknowledgedBy", "Node.advanceLeaderCommit"},
		scenarios: []string{"single-member", "three-members", "minority-leader", "slow-leader-disk", "earlier-term", "steady-writes"},
		units:     []string{"commit-rule", "commit-steps"},
		seeds:     clusterSeeds, faults: "crash,network",
	},
	{
		Name: "append", Topic: "replication", Level: 3, Title: "AppendEntries on a follower", Package: "raft",
		Functions: []string{"entryLog.firstConflict", "Node.appendReceived", "Node.acknowledge", "Node.onAppendEntries"},
		scenarios: []string{"three-members", "lagging-follower", "divergent-logs", "unreliable-network", "power-cuts", "joint-consensus"},
		units:     []string{"stale-suffix", "late-requests", "append-steps", "every-request"},
		seeds:     clusterSeeds, faults: "crash,network",
	},
	{
		Name: "compaction", Topic: "MVCC", Level: 3, Title: "Compacting the history", Package: "mvcc",
		Functions: []string{"Store.Compact", "item.kept"},
		scenarios: []string{"few-keys", "many-keys", "watchers", "store-snapshots", "tombstones", "refused-compactions"},
		units:     []string{"kept", "out-of-range", "queued-work", "compaction-hash", "fresh-view"},
		seeds:     []uint64{1, 2, 4, 5, 6, 7, 9, 10}, faults: "kill", // these workloads compact
	},
	{
		Name: "backtrack", Topic: "replication", Level: 4, Title: "Repairing a follower's log", Package: "raft",
		Functions: []string{"Node.onAcknowledged", "Node.rejectAppend", "Node.onRejected"},
		scenarios: []string{"three-members", "lagging-follower", "divergent-logs", "unreliable-network", "compacted-conflict", "transfers"},
		units:     []string{"hints", "rejections", "acknowledgements"},
		seeds:     clusterSeeds, faults: "crash,network",
	},
	{
		Name: "reads", Topic: "reads", Level: 4, Title: "Linearizable reads with ReadIndex", Package: "raft",
		Functions: []string{"Node.readsWaiting", "Node.startReadRound", "Node.confirmedRound", "Node.confirmReads", "Node.onReadIndex"},
		scenarios: []string{"single-member", "three-members", "deposed-leader", "deposed-pair", "first-read", "late-leader-read", "late-follower-read", "queued-follower-read", "unreliable-network"},
		units:     []string{"read-rounds", "read-quorums", "read-streams", "read-shortcuts"},
		seeds:     clusterSeeds, faults: "paused-leader,network",
	},
	{
		Name: "recovery", Topic: "WAL recovery", Level: 5, Title: "Torn write or corruption", Package: "wal",
		Functions: []string{"segmentImage.checkBatch", "maxSynced", "replay.replayBatches"},
		scenarios: []string{"clean-restart", "power-cuts", "torn-batches", "corrupt-payload", "recent-corruption", "corrupt-batches", "truncated-segment", "lost-segment"},
		units:     []string{"torn-tail", "proven-damage", "proof-limits", "every-batch", "short-files", "invalid-writes"},
		seeds:     clusterSeeds, faults: "crash,bit-rot,lost-write",
	},
}

// Find returns the lab with this name.
func Find(name string) (*Lab, error) {
	i := slices.IndexFunc(All, func(l *Lab) bool { return l.Name == name })
	if i < 0 {
		return nil, fmt.Errorf(`unknown lab %q; "holdfast lab list" lists the labs`, name)
	}
	return All[i], nil
}

// File is the student's file, relative to the workspace.
func (l *Lab) File() string { return l.Package + "/lab_" + l.Name + ".go" }

// Check is one simulated run, one unit check, or one check of a stage, that a solution must pass.
type Check struct {
	Name  string
	About string
	Run   rebuild.Run
	Stage string // if set, Run is empty, and package stage or store has the check
	whole bool   // see store.Job
	// filmed asks for the film of a check of the lab "service".
	filmed bool
}

// Checks returns the lab's scenarios, then its unit checks, then its seeds.
func (l *Lab) Checks() (list []Check) {
	switch l {
	case Raft:
		return stageChecks()
	case Store:
		return storeChecks()
	case Service:
		return serviceChecks()
	}
	for _, name := range l.scenarios {
		text := embedded("scenarios/" + name + ".txt")
		first, _, _ := strings.Cut(text, "\n")
		list = append(list, Check{Name: name, About: strings.TrimPrefix(first, "# "), Run: rebuild.Run{Text: text}})
	}
	for _, name := range l.units {
		list = append(list, Check{Name: name, About: unit.Checks()[name].About, Run: rebuild.Run{Unit: name}})
	}
	for _, seed := range l.seeds {
		about := "Random clients and faults (" + strings.ReplaceAll(l.faults, ",", ", ") + ")."
		list = append(list, Check{Name: fmt.Sprintf("seed-%d", seed), About: about, Run: rebuild.Run{Seed: seed, Faults: l.faults}})
	}
	return list
}

// Check returns the lab's check with this name.
func (l *Lab) Check(name string) (Check, error) {
	var names []string
	for _, c := range l.Checks() {
		if c.Name == name {
			return c, nil
		}
		names = append(names, c.Name)
	}
	return Check{}, fmt.Errorf("lab %s has no check %q; choose one of %s", l.Name, name, strings.Join(names, ", "))
}

// Handout returns the lab's instructions as Markdown.
func (l *Lab) Handout() string {
	switch l {
	case Raft:
		return raftHandout()
	case Store:
		return storeHandout("go")
	case Service:
		return serviceHandout("go")
	}
	var checks strings.Builder
	for _, c := range l.Checks() {
		fmt.Fprintf(&checks, "| `%s` | %s |\n", c.Name, c.About)
	}
	return strings.NewReplacer("{title}", l.Title, "{file}", l.File(), "{checks}\n", checks.String(),
		"{task}\n", embedded("handouts/lab-"+l.Name+".md")).Replace(embedded("handouts/template.txt"))
}

func embedded(name string) string {
	text, err := texts.ReadFile(name)
	if err != nil {
		panic(err) // the tests read every lab
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}
