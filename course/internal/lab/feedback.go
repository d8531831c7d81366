package lab

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// The simulator's messages are written for Holdfast's developers. This file replaces each with one sentence about the harm.

// harm is the sentence for the names or messages that begin with prefix.
type harm struct{ prefix, sentence string }

// harmOf returns the sentence of the first matching row, or "".
func harmOf(table []harm, text string) string {
	if i := slices.IndexFunc(table, func(h harm) bool { return strings.HasPrefix(text, h.prefix) }); i >= 0 {
		return table[i].sentence
	}
	return ""
}

// invariantHarms is keyed by the names of the simulator's checks (sim/README.md).
var invariantHarms = []harm{
	{"R1 election safety", "two members were leaders of the same term, so they can commit different entries at one index"},
	{"R1 ", "a member became the leader without the durable votes of a quorum, so a term can have two leaders"},
	{"R2 one vote", "a member voted for two candidates in one term, so the term can have two leaders"},
	{"R2 ", "a member sent a message before its term or vote was on disk, so it can vote again in the same term after a crash"},
	{"R3 ", "a leader removed entries from its own log, so committed writes can be lost"},
	{"R4 ", "two logs share an entry but differ before it, so the members can apply different writes"},
	{"R5 leader completeness", "a member that lacks a committed entry became the leader, so an acknowledged write is lost"},
	{"R5 ", "a leader committed an entry of an earlier term by counting replicas, so a later leader can overwrite that entry, as in Figure 8"},
	{"R6 ", "a member applied an entry that is not the committed entry at that index, so the replicas diverge"},
	{"R7 acknowledged", "a follower acknowledged an entry that is not on its disk, so a committed write can be lost"},
	{"R7 ", "an entry counted as committed or durable before enough disks had it, so a crash can lose an acknowledged write"},
	{"R8 ", "a member's term, commit index or applied index went back, or it applied an uncommitted entry, so clients can see writes disappear"},
	{"R9 ", "a member used the wrong set of voters, so two disjoint groups can each act as a quorum"},
	{"R10 ", "a write was applied twice, lost after its acknowledgement, or applied after its refusal"},
	{"R11 ", "a running member never responded to a request, so the client waits forever"},
	{"R12 ", "a member shut down as removed although it still belongs to the cluster"},
	{"H1 ", "a member discarded what may be the last copy of a committed write"},
	{"H2 ", "the members' committed histories conflict, so clients get different data from different members"},
	{"H3 ", "a cluster began without all of its founders or without its lineage, so empty disks can replace the data"},
	{"M1 ", "a member's store has the wrong content or revision after applying the log, so clients get wrong results"},
	{"M2 ", "the store returned keys, leases or hashes that differ from those that the writes produce, so clients get wrong results"},
	{"C1 linearizable", "a request saw an older revision than a client had seen before the request began, so a client read a stale value"},
	{"C1 ", "the clients' results fit no order of their requests, so a client got a stale or wrong result"},
	{"C2 ", "a read returned something other than the keys at its revision, so a client got a wrong result"},
	{"K1 ", "two clients held one lock at the same time"},
	{"W9 delivery", "a watch did not receive a change in time, so its client works with outdated data"},
	{"W", "a watch missed a change or received a wrong one, so a client's cache becomes wrong"},
	{"L2 ", "a lease outlived its TTL, so the locks of a failed client are not released"},
	{"L3 ", "the end of a lease did not delete exactly the lease's keys"},
	{"L", "a lease ended early, or was renewed after its end, so a client can rely on a lock that it has lost"},
	{"A1 ", "a client got a response that its permissions don't allow"},
	{"S1 recovery finds", "a restarted member did not recover the term, vote and entries that it had synced, so it can lose acknowledged writes or vote twice"},
	{"S1 only damage", "a member reported damage on a healthy disk"},
	{"S1 a member comes back", "a member refused to restart after an ordinary crash, although its disk has all synced data"},
	{"S1 ", "a member stopped without a fault, or misjudged which data on its disk is durable"},
	{"S2 ", "a member sent or accepted an invalid message or entry"},
	{"S3 ", "a member trusted a file after its sync had failed, so it can lose acknowledged writes"},
	{"S4 ", "a member needed its peers to replace data although its disk was healthy, so it can lose acknowledged writes"},
	{"S", "a member relied on data that a power loss could have erased, so it can lose acknowledged writes"},
	{"P1 ", "the batching policy made an invalid decision"},
	{"V1 a leader looks further back", "a leader repeated a rejected probe, so the follower never catches up"},
	{"V1 a member that is to take over", "a leader sent TimeoutNow to a follower that lacks entries, so that follower loses the election"},
	{"V1 a candidate that hears", "a candidate did not follow the leader of its term, so it never receives entries"},
	{"V1 ", "the cluster did not return to normal service after the faults had ended"},
	{"V2 ", "the cluster kept changing leaders or accepted no writes, although a quorum was connected"},
	{"V3 ", "a member started a term without a quorum of pre-votes, so it can depose a leader that is alive"},
	{"V4 ", "messages, entries or files grew without bound, so a member runs out of time, memory or disk space"},
	{"V5 ", "a member kept a request after its response, so its memory grows without bound"},
	{"V6 ", "a member that was added or restarted does not count toward a quorum, so the cluster tolerates fewer failures"},
	{"V7 ", "with slow disks, the cluster elected no stable leader, so it accepts no writes"},
	{"V8 ", "a member had work at a tick through which a server would sleep, so that work would be late"},
	{"V9 ", "an event that a server would delay, or handle on a peer's connection, caused more work than it may"},
	{"V10 ", "a member's own files keep its disk full after a deletion and a compaction, so the member refuses writes permanently"},
	{"V11 ", "leadership didn't settle on the member with the highest priority, or moved there too early"},
}

// stepHarms is keyed by the lines of the labs' scenarios.
var stepHarms = []harm{
	{"expect leader", "the expected leader was not elected in time, so the cluster accepts no writes"},
	{"expect leads", "the leader was deposed although a quorum could reach it, which interrupts all writes"},
	{"expect not leads", "a member remained the leader without a quorum, so its clients wait in vain"},
	{"expect state", "a member without a leader did not start an election, so the cluster accepts no writes"},
	{"expect caught-up", "a member did not catch up with the committed log in time, so the cluster tolerates one failure fewer"},
	{"expect local", "a member did not apply a committed write, so its local reads stay outdated"},
	{"expect log", "a member's log did not come to match its leader's, so the cluster tolerates one failure fewer"},
	{"expect committed", "a write that a quorum can store was not committed, so its client waits"},
	{"expect not committed", "a write was committed before a quorum could have stored it"},
	{"expect answer", "a write that a quorum can store was not acknowledged, so its client waits"},
	{"expect not answer", "a member served a read before it could know that its data is current"},
	{"expect value", "a read did not return the latest value in time"},
	{"expect frame", "a member did not send a message that the protocol needs, so a client waits"},
	{"expect learners", "a new member was not added, so the cluster can't grow"},
	{"expect voters", "a member kept a configuration that was never committed, so it counts the wrong quorums"},
	{"expect count damaged-logs-mended", "a member with corrupt entries did not repair them from its peers, because recovery missed the damage or could not identify the entries"},
	{"expect stopped", "a member did not reach its next disk write or finish its shutdown"},
	{"expect versions", "the store kept other versions of a key than reads and watches need"},
	{"expect compacted", "a refused compaction changed the store"},
	{"expect read", "a read at an earlier revision did not respect the compacted revision"},
	{"compact", "a valid compaction was refused, or an invalid one was accepted"},
	{"put", "a write was not acknowledged, although a quorum was running"},
	{"delete", "a delete was not acknowledged, although a quorum was running"},
	{"", "the cluster was not in the state that the scenario's next step needs, for example because it had no leader"},
}

// unsafePanics are the assertions of package raft that stop a member just before it would violate safety.
var unsafePanics = []harm{
	{"raft: became leader before term", "a candidate became the leader before its term and vote were on disk, so after a crash the term can get a second leader"},
	{"raft: commit ", "a member committed an index beyond the end of its log, so it treats entries that it has never checked as committed"},
	{"raft: truncation at or below the commit index", "a follower tried to remove committed entries, which loses acknowledged writes"},
}

var panicHarms = []harm{
	{"raft: term of an index outside the log", "the code looked up the term of an entry that is compacted or doesn't exist, which crashes the member"},
	{"raft: append ", "the code appended an entry that doesn't follow the end of the log, which crashes the member"},
	{"wal: ", "recovery left the log in an inconsistent state, which crashes the member"},
	{"runtime error: invalid memory address", "the code used a nil pointer, which crashes the member"},
}

var (
	failedStep = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^line (\d+), "([^"]*)": `) })
	// raftInvariant matches the errors of raft.CheckState and raft.CheckStep, up to their dump of the member's state.
	raftInvariant = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`invariant violated: ([^:]*)`) })
)

// explain fills in the Reason of a failed run from its Detail, and corrects the verdict of an unsafe panic.
func (r *Result) explain() {
	step, rule := failedStep().FindStringSubmatch(r.Detail), raftInvariant().FindStringSubmatch(r.Detail)
	switch known := harmOf(invariantHarms, r.Invariant); {
	case known != "":
		r.Reason = known
	case r.Verdict == crashed:
		r.explainPanic()
	case r.Invariant == "": // a unit check
		r.Reason, r.Detail = r.Detail, ""
	case step != nil:
		r.Reason = fmt.Sprintf("%s (scenarios/%s.txt, line %s)", harmOf(stepHarms, step[2]), r.Name, step[1])
	case rule != nil:
		r.Reason = fmt.Sprintf("a member's Raft state broke the rule %q, so its later decisions can't be trusted", rule[1])
	default:
		r.Reason = "the cluster reached a state that no correct solution reaches"
	}
}

func (r *Result) explainPanic() {
	if r.Reason = harmOf(unsafePanics, r.Detail); r.Reason != "" {
		r.Verdict = Unsafe
	} else if r.Reason = harmOf(panicHarms, r.Detail); r.Reason == "" {
		r.Reason = fmt.Sprintf("the code panicked with %q, which crashes the member", shortened(r.Detail))
	}
}
