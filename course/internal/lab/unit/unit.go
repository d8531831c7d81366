// Package unit has the lab checks that drive one member, one store or one WAL through the public API of its package. They
// create each situation that a handout describes, including those that a simulated cluster reaches rarely or never.
package unit

import (
	"fmt"
	"sync"
)

// Failed is the verdict for a violation that is not unsafe.
const Failed = "wrong"

// Check is a list of independent cases. A case stops at its first violation, so it tests safety first.
type Check struct {
	About string
	cases []func()
}

func check(about string, cases ...func()) Check { return Check{about, cases} }

// Checks returns the unit checks by name.
var Checks = sync.OnceValue(allChecks)

func allChecks() map[string]Check {
	return map[string]Check{
		"all-quorums":  check("Every set of members is tested as a quorum, in every configuration of up to five members.", allQuorums),
		"quorum-index": check("One leader receives acknowledgements of different indexes.", quorumIndex, jointIndex),

		"repeated-vote":     check("One voter gets the same request twice.", repeatedVote, voteBeforeDisk, repeatedBeforeDisk),
		"voter-timer":       check("One member grants a vote, and later refuses one, shortly before its election timeout.", voterTimer),
		"refused-candidate": check("One voter must refuse a candidate, for each reason in the handout.", comparedLogs, allLogs, secondCandidate, knownLeader, ignoredElection),
		"every-voter":       check("One follower, pre-candidate or candidate gets each kind of request.", everyVoter()...),

		"lost-election": check("One candidate is refused by both other voters.", lostElection, lostPreVote, everyDefeat),
		"timeout-range": check("One member resets its election timer many times.", timeoutRange, repeatableTimeouts),
		"vote-requests": check("One member becomes a candidate, with or without a pre-vote, or at the leader's request.", voteRequests, requestedElection, everyCandidacy),
		"vote-quorums":  check("One candidate gets each set of votes, in clusters of even size, with learners and in joint configurations.", voteQuorums),
		"own-vote":      check("One candidate has a slow disk.", ownVote, unsentRequests),

		"commit-rule":   check("One leader receives acknowledgements that permit a commit, and others that don't.", earlierTerm, leaderDisk, quorumWithoutLeader, quorumIndex, jointIndex),
		"commit-steps":  check("One leader commits entries in memory, entries on disk, and its own removal.", releasedBudget, removedLeader),
		"stale-suffix":  check("One follower gets requests that conflict with its log, or end before its stale entries.", staleSuffix, staleRequest, missingPrev, conflictingEntry),
		"late-requests": check("One follower gets requests for entries that it already has.", lateRequests, compactedEntries),
		"append-steps":  check("One follower has a slow disk, gets a configuration, and hears from two leaders.", durableAcknowledgement, overloadedFollower, appendedConfiguration, twoConfigurations, twoLeaders, exitedLeader),
		"every-request": check("One follower gets each range of its leader's log, also with a slow disk and under overload.", everyRequest()...),

		"hints":            check("One follower rejects requests, with the log of Figure 7 (f) and with short logs.", hints, hintOfShortLog, rejectionDuringWrite, exitedLeader),
		"rejections":       check("One leader with the log of Figure 7 receives current and stale rejections.", rejections, everyHint, staleRejections, rejectionDuringLoad, rejectedPipeline),
		"acknowledgements": check("One leader receives acknowledgements in each state.", pipeline, acknowledgedSnapshot, transferTarget, acknowledgedInEveryState, removedLeader),

		"read-rounds":    check("One leader of five receives reads before, during and after a round.", readDuringRound, earlierResponses, requestDuringRound, roundIndex, laterRound, readBeforeFirstCommit),
		"read-quorums":   check("One leader hears from each set of members, in clusters of even size, with learners and in joint configurations.", roundQuorums, shortcutQuorums),
		"read-streams":   check("One leader of five receives reads and writes at every tick, over fast and slow links.", readStreams()...),
		"read-shortcuts": check("One member serves reads alone, with one other member, and under overload.", readAlone, readShortcut, readOfFollower, tooManyReads, fullQueue),

		"versions":     check("One store runs the handout's example, and transactions with and without writes.", versions, transactions, recreatedKey),
		"put-options":  check("One store receives puts with every combination of options, leases and empty values.", putOptions, longHistory, unrequestedPrev),
		"kept":         check("One store is compacted at each revision, with every sequence of up to five puts and deletes of a key.", keptAtOnce, keptInTurn),
		"out-of-range": check("One store is asked to compact at revisions that it must refuse.", outOfRange),

		"fresh-view":      check("One store is read before and after a compaction.", freshView, nothingReclaimed),
		"queued-work":     check("One store is compacted again before, during and after the physical work.", queuedWork, workInProgress),
		"compaction-hash": check("One of two stores misses a compaction.", compactionHash),

		"torn-tail":      check("One WAL is opened with damage that nothing proves durable, and with none.", intactLog, unprovenBatch, tornBatch, reorderedWrites, staleBatch, unreadableTail),
		"proven-damage":  check("One WAL is opened with damage in batches that later headers prove durable.", damagedEntries, damagedProof, provenByMark, lostBatch, damagedHeader, damagedHeaderAndPayload),
		"proof-limits":   check("One WAL is opened with damage at the end of its proven part, and with a batch that depends on lost entries.", gapAcrossProof, batchAfterProvenGap, overwrittenGap),
		"every-batch":    check("One WAL with several segments is opened with damage in each batch in turn.", everyBatch()...),
		"short-files":    check("One WAL is opened after a segment was truncated or deleted.", truncatedSegment, truncatedBatch, damagedSegmentEnd, deletedSegment, deletedVote, truncatedVote),
		"invalid-writes": check("One WAL has a batch with correct checksums and invalid content.", invalidTable, invalidEntry),
	}
}

// Violation is a difference between a solution and its handout.
type Violation struct {
	// Harm is one sentence for the student.
	Harm string
	// Unsafe is set if the mistake can lose data, elect two leaders or return a wrong result.
	Unsafe bool
}

// Run returns the first unsafe violation. Without one, it returns the violation of the first failed case, or repeats
// that case's panic. It returns nil if all cases pass.
func (c Check) Run() *Violation {
	var failed func()
	var first *Violation
	for _, run := range c.cases {
		p := panicOf(run)
		v, _ := p.(*Violation)
		if v != nil && v.Unsafe {
			return v
		}
		if p != nil && failed == nil {
			failed, first = run, v
		}
	}
	if failed != nil && first == nil {
		failed() // the caller needs the stack of the panic
		return &Violation{Harm: "the code panicked in only one of two equal runs, so it is not deterministic"}
	}
	return first
}

func panicOf(run func()) (p any) {
	defer func() { p = recover() }()
	run()
	return nil
}

// require stops the case unless ok is true.
func require(ok bool, format string, args ...any) {
	if !ok {
		panic(&Violation{Harm: fmt.Sprintf(format, args...)})
	}
}

// forbid stops the case if it has observed unsafe behavior. That fails the whole lab, so the absence of a response
// must never make the condition true.
func forbid(observed bool, format string, args ...any) {
	if observed {
		panic(&Violation{Harm: fmt.Sprintf(format, args...), Unsafe: true})
	}
}

// must is for the errors of a case's setup, which no solution can cause.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
