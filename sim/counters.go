package sim

import (
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// Counters count the situations that occurred in a run. A campaign uses them to measure its coverage (see [Marks]).
type Counters map[string]int64

// The counters that campaigns read.
const (
	CountOps           = "client operations"
	CountAcked         = "operations acknowledged"
	CountAmbiguous     = "operations ambiguous"
	CountFaults        = "faults"
	CountLeaderChanges = "leader changes"
	CountTornTails     = "torn tails"
	CountInstalls      = "snapshot installs"
	CountConfigs       = "configuration changes"
	CountTransfers     = "leadership transfers"
	CountBeyond        = "runs beyond the budget"
	CountForks         = "runs ended by an unavoidable fork"
	CountKindsOn       = "fault kinds on"
)

// Counters of the data lost under the sync policy "none".
const (
	countEntriesLost = "unsynced entries lost"
	countWritesLost  = "acknowledged writes lost"
)

// Counters of the situations that the fault groups "connections" and "log" should cause.
const (
	countRelayed      = "frames relayed"
	countInbound      = "frames on a connection that only the receiver can dial"
	countIndirect     = "members that keep up on a one-way or relayed link"
	countTailReplaced = "uncommitted tails replaced by a repair"
)

func (c Counters) add(name string) { c[name]++ }

// Merge adds another run's counters.
func (c Counters) Merge(o Counters) {
	for name, n := range o {
		c[name] += n
	}
}

// Names lists the counters in alphabetical order.
func (c Counters) Names() []string {
	names := make([]string, 0, len(c))
	for name := range c {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

// Print writes one counter a line.
func (c Counters) Print(w io.Writer) {
	for _, name := range c.Names() {
		fmt.Fprintf(w, "  %-36s %10d\n", name, c[name])
	}
}

// Marks returns the counters that must be nonzero after a campaign: every kind of fault, class of corrupted record,
// recovery path and Raft decision. The simulator counts them without instrumenting the code under test.
func Marks() []string {
	list := slices.Clone(marks)
	for i := range faultTable {
		if faultTable[i].percent > 0 {
			list = append(list, "fault "+faultTable[i].name)
		}
	}
	for i := range procedures {
		list = append(list, "procedure "+procedures[i].name)
	}
	for _, class := range rotClasses {
		list = append(list, "rot of "+class)
	}
	for kind := raft.EventKind(1); kind <= raft.EventDisowned; kind++ {
		list = append(list, "raft "+kind.String())
	}
	slices.Sort(list)
	return list
}

// MarksNeed is the number of unrestricted seeds from which a campaign must hit every mark.
const MarksNeed = 2000

// Missing lists the marks that were never hit.
func Missing(total Counters) (list []string) {
	for _, name := range Marks() {
		if total[name] == 0 {
			list = append(list, name)
		}
	}
	return list
}

// FaultKinds returns the number of kinds of faults.
func FaultKinds() int { return int(faultKinds) }

// marks are the marks that Marks doesn't derive from a table.
var marks = []string{
	countReturns, "preferred leaders in calm",
	// Crashes and recovery.
	"crashes inside a disk operation", CountTornTails, "unfinished writes found whole", "unfinished writes lost",
	"blackouts", "clean stops", "second processes refused", "late ticks", "members left broken",
	// Disks.
	"disk errors read", "disk errors write", "disk errors sync", "disk errors open", "disk errors create", "disk errors rename",
	"disk errors list", "disk errors remove", "disk errors syncdir", "disk errors allocate", "disk lies read", "disk lies write",
	"disk stalls", "syncs that never return", "power losses after a failed sync", "power losses inside super", "starts refused by the disk",
	"stops for a disk error", "damage tolerated at a start", "members stopped for damage", "damaged members replaced", "members taken in again",
	"damage found by a running member", "disks healed by a scrub", "states spoilt", "members stopped for a wrong state", "states different",
	"disks wiped", "disks exchanged for an older copy", "members stopped for an old disk", "snapshot streams broken by a disk", CountBeyond,
	"damaged logs mended", "files set aside", "lineages begun", countTailReplaced,
	"refused: corrupt log", "refused: no super", "refused: no usable snapshot",
	// Network.
	"frames cut off", "frames dropped", "frames duplicated", "frames delayed long", "frames corrupted", "frames replayed",
	"entries damaged before they were framed", "damaged chunks refused",
	"frames dropped in bursts", "frames dropped behind a full link", "frames lost with their connection",
	"frames delivered to the wrong member", "links made", countRelayed, countInbound, countIndirect,
	// Snapshots and members.
	CountInstalls, "snapshots received", "snapshot streams interrupted", "snapshot streams outdated", "snapshots found rotten by their sender",
	"snapshots sent once more", countBelowLog, countWithinLog, countOverTail,
	CountConfigs, CountTransfers, "members removed",
	"joiners made voters", "joiners made voters before an earlier one", "joiners removed that never started",
	"joiners removed before they caught up", "joiners with a removed member's disk",
	"configurations of seven voters or more", "most voters replaced at once", "full tables of members",
	// Clients.
	CountAcked, CountAmbiguous, "operations refused", "client timeouts", "requests lost on the way", "answers lost on the way",
	"changes of users and roles", "writes denied", "reads denied", "watches denied", "watches ended by a permission", "secrets compared",
	"leases expired", "checkpoints taken back", "watches cancelled by compaction", "watch progress", "locks acquired", "guarded writes",
	// Stale responses and lagging actors.
	"replies to an earlier leadership", "replies from before the leader's log was cut", "votes of an earlier election", "pre-votes compared",
	"campaigns right after a leader's end", "pre-votes granted after a refusal", "votes granted after a refusal", "turns taken over from a shorter log",
	"votes for a rival", "pre-votes for a rival", "queues of an actor that stood still", "watch streams without room",
	"progress asked of a state machine that lags",
	// Checks that run only in certain situations.
	"model comparisons", "full-state windows checked", "versions of super compared", "snapshots compared with the disk",
	"tables of leases compared", "deadlines of leases compared", "lease ends compared", "transfers in calm", "members relied on",
	"leaders replaced for their disk in calm", "hand-overs for a full disk", "hand-overs for a slow disk", "votes kept apart from a full log",
	"unsynced messages", "requests served beside a hung disk", "requests refused for a hung disk",
	"stable both ways", "stable bridge", "stable deaf", "stable mute", "stable one way",
}

// noteArrivals counts received snapshots by their position relative to the member's log. The position determines
// whether the member ignores the snapshot, keeps the entries after it, or replaces the log.
func (ck *nodeChecker) noteArrivals(before *raft.Checkpoint, batch []replica.Event) {
	for _, ev := range batch {
		if ev, ok := ev.(replica.SnapshotArrivedEvent); ok && ev.Term == before.Term {
			ck.n.w.count.add(arrivalOf(before, ev.Meta.Last, raftOf(ck.n.rep)))
		}
	}
}

func arrivalOf(log *raft.Checkpoint, last raft.EntryID, node *raft.Node) string {
	term, known := node.TermAt(last.Index)
	switch {
	case last.Index < log.Prev.Index:
		return countBelowLog
	case last.Index <= log.Commit:
		return "snapshots of what is committed here"
	case log.End.Index <= last.Index:
		return "snapshots beyond the log"
	case known && term == last.Term:
		return countWithinLog
	}
	return countOverTail
}

// Counters for the position of a snapshot's last entry.
const (
	countBelowLog  = "snapshots that end below the log's start"
	countWithinLog = "snapshots that end inside the log"
	countOverTail  = "snapshots shorter than a log that differs"
)

// countVoidEnds counts the steps in which a stale leader tries to expire leases. Property L1 checks that no lease
// expires early as a result.
func (ck *nodeChecker) countVoidEnds() {
	n := ck.n
	ended := n.rep.Apply.ExpiredLeases()
	if ended > ck.ended && n.last.term < n.w.elected.newest {
		n.w.count.add("lease ends wanted by a former leader")
	}
	ck.ended = ended
}
