// Package unit has the lab checks that drive one member or one store through the public API of its package. They cover
// requirements that a cluster of Holdfast's members doesn't exercise, or whose violation costs only time or memory.
package unit

// Failed is the verdict for a violation.
const Failed = "wrong"

// Check is one scripted test. Run returns the violation as one sentence.
type Check struct {
	About string
	Run   func() error
}

// Checks are the unit checks by name.
var Checks = map[string]Check{
	"stale-suffix":      {"One follower gets a request that ends before its stale entries, as the paper's leader may send.", staleSuffix},
	"late-requests":     {"One follower gets requests for entries that it has committed and compacted.", lateRequests},
	"repeated-vote":     {"One voter gets the same request twice.", repeatedVote},
	"voter-timer":       {"One member grants a vote, and later refuses one, shortly before its election timeout.", voterTimer},
	"refused-candidate": {"One voter must refuse a candidate, and can then vote in the same term.", refusedCandidate},
	"lost-election":     {"One candidate is refused by both other voters.", lostElection},
	"timeout-range":     {"One member resets its election timer many times.", timeoutRange},
	"vote-requests":     {"One candidate requests votes in a cluster with a learner.", voteRequests},
	"fresh-view":        {"One store is read before and after a compaction.", freshView},
	"queued-work":       {"One store is compacted twice before the physical work begins.", queuedWork},
	"compaction-hash":   {"One of two stores misses a compaction.", compactionHash},
}
