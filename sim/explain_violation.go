package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// guarantees describes the guarantee that each check protects (README.md, "Checks"). The first matching prefix of the
// check's name applies.
var guarantees = []struct {
	check string
	rule
}{
	{"R1 ", rule{"A term must have at most one leader, elected by the durable votes of a majority. Two leaders could create different entries with the same index and term.", "§5.2", "raft/election.go"}},
	{"R2 ", rule{"A member must write its term and vote to disk before it sends them, and vote only once in a term. Otherwise two candidates can both win that term.", "§5.2", "raft/vote.go"}},
	{"R3 ", rule{"A leader must only append to its log. An entry that it deletes may already be committed.", "§5.3", "raft/append.go"}},
	{"R4 ", rule{"Two logs that have an entry with the same index and term must be equal up to that entry. Otherwise a follower's consistency check accepts a log that differs from the leader's.", "§5.3", "raft/append.go"}},
	{"R5 leader completeness", rule{"A leader must have every committed entry. It makes the other logs match its own, so an entry that it lacks is lost.", "§5.4", "raft/vote.go"}},
	{"R5 ", rule{"A leader may count replicas only for an entry of its own term. An entry of an earlier term can be on a majority, and still be overwritten.", "§5.4.2", "raft/commit.go"}},
	{"R6 ", rule{"All members must apply the same committed entries in the same order. Otherwise their states differ.", "§5.4.3", "raft/commit.go"}},
	{"R7 a leader counts", rule{"A leader may count only responses to requests of its own term. A follower may have replaced the entries that an older response acknowledged.", "§5.1", "raft/replicate.go"}},
	{"R7 ", rule{"A member may acknowledge an entry only when it is on disk, and a leader may commit an entry only when it is on the disks of a majority. Otherwise a power loss can erase an acknowledged write.", "Figure 2", "raft/persist.go"}},
	{"R8 ", rule{"A running member's term, commit index and applied index must never decrease, and it may apply only committed entries.", "Figure 2", "raft/node.go"}},
	{"R9 ", rule{"Voters must change through a joint configuration, one change at a time, so that any two majorities overlap. A leader must be a voter, a promoted learner must have caught up, and an acknowledged change must take effect.", "§6", "raft/quorum.go"}},
	{"R10 ", rule{"A request must get one response. An acknowledged write must take effect exactly once, and a refused write never.", "§8", "member/replica/writes.go"}},
	{"R11 ", rule{"A running member must respond to every request by its deadline, if only with an error.", "", "member/replica/doc.go"}},
	{"R12 ", rule{"A member may exit as removed only if the cluster has removed it.", "", "member/replica/doc.go"}},
	{"H", rule{"The members of a cluster must share one history, and no automatic step may destroy the last copy of a write.", "", "member/recovery/doc.go"}},
	{"M", rule{"Members that have applied the same entries must have the same state, which must equal that of a simple reference model.", "§2", "mvcc/doc.go"}},
	{"C1 ", rule{"Each request must take effect at one instant between its call and its response, so it must reflect every write that was acknowledged before the call. A connection must never return an older revision than before.", "§8", "raft/read.go"}},
	{"C", rule{"A read must return exactly the state that the committed writes give at its revision.", "", "mvcc/doc.go"}},
	{"K", rule{"A lock must have one holder at a time, so that the writes of two holders never interleave.", "", "sim/check_client.go"}},
	{"W", rule{"A watch must deliver every matching change once and in order, or be canceled because of a compaction.", "", "sim/check_watch.go"}},
	{"L", rule{"A lease must last for its TTL after the last acknowledged keep-alive, expire soon after that, and take exactly its own keys with it.", "", "sim/check_lease.go"}},
	{"A", rule{"A request must be checked against the permissions that are in force, so that no user sees a key without permission.", "", "sim/check_client.go"}},
	{"S1 ", rule{"A member must find everything that it has synced when it restarts, report damage to its disk, and exit only after a fault. The other members rely on its votes and acknowledgements.", "Figure 2", "wal/doc.go"}},
	{"S2 ", rule{"A member must send only valid messages, and reject data that was corrupted on its way.", "", "sim/network.go"}},
	{"S3 ", rule{"A member must not retry a failed sync. The retry can succeed without writing the data, and the member would then acknowledge entries that are not on its disk.", "", "wal/doc.go"}},
	{"S4 ", rule{"A member may need a repair or a rejoin only after its disk was damaged. Otherwise the member has lost data itself, and the same bug can strike every member.", "", "member/recovery/doc.go"}},
	{"S", rule{"A power loss at any moment must keep everything that a member relies on. A file must be synced before it gets its final name, and its directory before the member reports success.", "", "wal/doc.go"}},
	{"P", rule{"Every decision of a batching policy must be within its range.", "", "sim/policy.go"}},
	{"V3 ", rule{"Only a candidate may start a term. With pre-vote, it first needs the pre-votes of a majority, or a leadership transfer.", "thesis §9.6", "raft/election.go"}},
	{"V4 ", rule{"A member's use of memory, disk and messages must stay within fixed bounds.", "", "sim/check_bounds.go"}},
	{"V", rule{"While a majority of the voters runs and is connected, the cluster must elect a leader and serve requests.", "§2", "sim/check_liveness.go"}},
}

// guaranteeOf returns false for a panic, and for the invariants that package raft checks itself.
func guaranteeOf(check string) (rule, bool) {
	for _, g := range guarantees {
		if strings.HasPrefix(check, g.check) {
			return g.rule, true
		}
	}
	return rule{}, false
}

// checkInWords returns a check's name without its ID, such as R1. The ID only serves to find the check in README.md.
func checkInWords(check string) string {
	id, words, _ := strings.Cut(check, " ")
	if len(id) > 1 && strings.Trim(id[1:], "0123456789") == "" {
		return words
	}
	return check
}

// violations explains the checks that have failed so far, in order of time.
func (x *explainer) violations() *Explanation {
	failed := x.failedChecks()
	if len(failed) == 0 {
		return &Explanation{Title: "No violation", Text: []string{"No check has failed up to this moment."}}
	}
	e := &Explanation{Title: "Why this run is wrong"}
	x.violation(e, &failed[0])
	e.say("The check reported: %s", shortened(strings.TrimSpace(failed[0].Text), 240))
	for _, f := range failed[1:] {
		e.say("At %s, the check %q also failed.", micros(f.At), checkInWords(f.Check))
	}
	return e
}

// failedChecks returns the first failure of each check up to now.
func (x *explainer) failedChecks() []Failure {
	return slices.DeleteFunc(slices.Clone(x.failures), func(f Failure) bool { return f.At > x.now })
}

// violationsOf explains the checks that have failed on one member.
func (x *explainer) violationsOf(e *Explanation, id raft.NodeID) {
	for _, f := range x.failedChecks() {
		if raft.NodeID(f.Node) == id {
			x.violation(e, &f)
		}
	}
}

func (x *explainer) violation(e *Explanation, f *Failure) {
	where := ""
	if f.Node != 0 {
		where = fmt.Sprintf(" on n%d", f.Node)
	}
	e.say("Violation: at %s, the check %q failed%s.", micros(f.At), checkInWords(f.Check), where)
	for _, o := range x.requests() {
		if strings.HasPrefix(f.Check, "C1 ") && o.staleAt != 0 && o.staleAt == f.At {
			e.say("%s", x.staleness(o))
			break
		}
	}
	if g, ok := guaranteeOf(f.Check); ok {
		e.quote(g)
	}
}

func (x *explainer) requests() []*op {
	if load := x.ledger.w.load; load != nil {
		return load.ops
	}
	return nil
}

// staleness compares a stale read with a response that preceded the read, preferably to a write of the same key.
func (x *explainer) staleness(read *op) string {
	text := fmt.Sprintf("n%d served the request %q from its state at revision %d.", read.node.id, read.withClient(), read.revision)
	var witness *op
	for _, o := range x.requests() {
		if o.answer == AnswerOK && o.ret <= read.call && o.revision > read.revision && (witness == nil || o.puts(read.query.Key)) {
			witness = o
		}
	}
	if witness == nil {
		return fmt.Sprintf("%s But a client had seen revision %d before the read was sent.", text, read.floor)
	}
	return fmt.Sprintf("%s But the request %q had returned revision %d before the read was sent.", text, witness.withClient(), witness.revision)
}

// withClient is op.short with its subject: "Ann reads x".
func (o *op) withClient() string { return cmp.Or(o.by, "A client") + " " + o.short() }

// puts reports whether the operation is a put of a key.
func (o *op) puts(key []byte) bool {
	put, ok := o.body.(*mvcc.PutRequest)
	return ok && bytes.Equal(put.Key, key)
}
