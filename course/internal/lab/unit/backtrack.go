package unit

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// figure7 has the leader's log in Figure 7 of the Raft paper. Once elected, the leader probes with the previous entry 10@6.
var figure7 = setup{terms: []raft.Term{1, 1, 1, 4, 4, 5, 5, 6, 6, 6}}

// oneAtATime is figure7 with one entry in each request, and two requests in flight.
var oneAtATime = setup{terms: figure7.terms, configure: func(c *raft.Config) { c.MessageEntriesMax, c.InflightMessagesMax = 1, 2 }}

// compactedFigure7 is figure7 without the entries up to index 5.
var compactedFigure7 = setup{snapshot: 5, terms: figure7.terms[5:]}

// rejection is a response of member 2.
func (m *member) rejection(prev raft.Index, hint raft.EntryID) output {
	term, _ := m.TermAt(prev)
	return m.receive(raft.Message{Type: raft.AppendEntriesReply, From: 2, Reject: true, RejectedPrev: entryID(prev, term), Hint: hint})
}

// fillPipeline acknowledges a probe of the leader oneAtATime, which then sends the next two entries.
func (m *member) fillPipeline(match raft.Index) {
	m.acknowledgement(2, match)
	require(m.progress(2).Next == match+3, "a leader did not send the entries after the index that a follower had acknowledged, so the follower doesn't catch up")
}

func hints() {
	for _, c := range []struct {
		prev, hint raft.EntryID
		why        raft.Reason
	}{
		{entryID(10, 6), entryID(10, 3), raft.ReasonConflict},
		{entryID(11, 7), entryID(11, 3), raft.ReasonConflict},
		{entryID(12, 7), entryID(11, 3), raft.ReasonMissing},
		{entryID(9, 2), entryID(6, 2), raft.ReasonConflict},
	} {
		m := setup{terms: []raft.Term{1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3}}.follower()
		m.slowDisk = true
		o := m.receive(appendRequest(7, c.prev, 0))
		forbid(len(o.sent(raft.AppendEntriesReply)) > 0, "a follower responded in a new term before that term was on disk, so after a crash it can follow the leader of an earlier term")
		response, ok := m.completeWrite().sentTo(2, raft.AppendEntriesReply)
		const situation = "a follower with the terms 1 1 1 2 2 2 3 3 3 3 3 received a request with the previous entry %v, and "
		require(ok && response.Reject && response.RejectedPrev == c.prev, situation+"sent no rejection that names this entry, so the leader never repairs the log", c.prev)
		require(response.Hint == c.hint, situation+"gave the hint %v instead of %v, so the repair takes more round trips or entries than necessary", c.prev, response.Hint, c.hint)
		require(o.reported(raft.EventAppendRejected, c.why, 2, c.prev.Index), "a follower rejected a request"+unreported)
	}
}

func rejections() {
	for _, c := range []struct {
		hint raft.EntryID
		prev raft.Index
	}{{entryID(10, 3), 3}, {entryID(7, 4), 5}, {entryID(4, 4), 4}, {entryID(10, 6), 9}} {
		o := figure7.leader().rejection(10, c.hint)
		const situation = "a leader with the terms 1 1 1 4 4 5 5 6 6 6 received a rejection of index 10 with the hint %v, and "
		probe, ok := o.sentTo(2, raft.AppendEntries)
		require(ok, situation+"sent no new probe at once, so the repair waits", c.hint)
		require(probe.Prev.Index == c.prev, situation+"probed index %d instead of %d, so the repair takes more round trips or entries than necessary", c.hint, probe.Prev.Index, c.prev)
		require(o.reported(raft.EventMatchLost, raft.ReasonRejected, 2, c.prev), "a leader processed a rejection"+unreported)
	}
	m := oneAtATime.leader()
	m.fillPipeline(3)
	m.rejection(5, entryID(3, 1))
	require(m.progress(2).State == raft.Probe, "a leader did not return to Probe after a rejection in Replicate, so the follower doesn't get the entries that were lost")
}

// everyHint gives each hint to a leader in Probe, in Replicate and with a compacted log. A late hint can be below the match.
func everyHint() {
	for _, leader := range []func() *member{figure7.leader, replicating, compactedFigure7.leader} {
		for index := raft.Index(1); index <= 10; index++ {
			for term := raft.Term(1); term <= 6; term++ {
				leader().judgeHint(entryID(index, term))
			}
		}
	}
}

func (m *member) judgeHint(hint raft.EntryID) {
	before, want := m.progress(2), min(hint.Index, 9)
	for want >= m.FirstIndex() && figure7.terms[want-1] > hint.Term {
		want--
	}
	want = max(want, before.Match)
	situation := fmt.Sprintf("a leader with the log of Figure 7 from index %d and the match %d received a rejection of index 10 with the hint %v, and", m.FirstIndex(), before.Match, hint)
	o := m.rejection(10, hint)
	after := m.progress(2)
	forbid(after.Match > before.Match, "%s raised the match, so it counts entries that the follower may not have", situation)
	require(after.Match == before.Match, "%s lowered the match, so it sends acknowledged entries again", situation)
	require(after.Next == want+1, "%s continued at index %d instead of %d, so the repair takes more round trips or entries than necessary", situation, after.Next, want+1)
	require(o.reported(raft.EventMatchLost, raft.ReasonRejected, 2, want), "%s processed it"+unreported, situation)
}

func (m *member) requireStale(prev raft.Index, situation string) {
	before := m.progress(2)
	o := m.rejection(prev, entryID(1, 1))
	after := m.progress(2)
	require(after.State == before.State && after.Next == before.Next && len(o.Send)+len(o.SendSnapshot) == 0,
		"a leader acted on a stale rejection %s, so each late message makes it send entries or a snapshot again", situation)
	require(o.dropped(raft.ReasonStale, 2), "a leader ignored a stale rejection %s"+unreported, situation)
}

func staleRejections() {
	m := oneAtATime.leader()
	m.rejection(10, entryID(7, 4))
	m.requireStale(10, "of an earlier probe")
	m.requireStale(4, "of an index below the current probe")
	m.fillPipeline(5)
	m.requireStale(5, "of an index that the follower has acknowledged since")
	m.requireStale(8, "of an index that its pipeline has not reached")
	sendingSnapshot().requireStale(10, "while it was sending a snapshot")
}

func rejectionDuringLoad() {
	m := setup{terms: figure7.terms, notInMemory: true}.leader()
	m.rejection(10, entryID(7, 4))
	repeated := len(m.rejection(10, entryID(7, 4)).Load) + len(m.propose(1).Load)
	require(repeated == 0, "a stale rejection made a leader abandon the entries that it was loading, so it reads those entries from disk twice")
	o := m.rejection(5, entryID(3, 1))
	require(slices.ContainsFunc(o.Load, func(l raft.LoadRequest) bool { return l.From == 4 }),
		"after a rejection, a leader kept waiting for entries that it was loading for the previous probe, so the repair waits for a useless disk read")
}

func pipeline() {
	m := oneAtATime.leader()
	m.rejection(10, entryID(10, 3))
	o := m.acknowledgement(2, 4)
	forbid(m.progress(2).Match > 4, "a leader recorded more than a follower has acknowledged, so it can commit an entry that no quorum has")
	require(m.progress(2).Match == 4, "a leader did not record an acknowledgement, so no write commits")
	require(m.progress(2).State == raft.Replicate, "a leader did not start the pipeline after a successful probe, so each request waits for a round trip")
	require(len(o.sent(raft.AppendEntries)) == 2, "a leader did not fill the pipeline at once after an acknowledgement, so the follower catches up slowly")
	o = m.acknowledgement(2, 5)
	require(len(o.sent(raft.AppendEntries)) > 0, "a leader sent nothing when an acknowledgement made room in the pipeline, so the follower catches up slowly")
	require(len(o.sent(raft.AppendEntries)) == 1, "a leader restarted a running pipeline after an acknowledgement, so it sends the entries in flight again")
	require(m.progress(2).Next == 8, "an acknowledgement moved the next index of a running pipeline back, so the leader sends the entries in flight again")
	m.acknowledgement(2, 4)
	require(m.progress(2).Match == 5, "a late acknowledgement lowered a follower's match, so the leader forgets copies that count toward a commit")
}

// sendingSnapshot returns a leader that has compacted up to index 5, and is sending a snapshot to member 2.
func sendingSnapshot() *member {
	m := compactedFigure7.leader()
	m.startSnapshot()
	return m
}

func (m *member) startSnapshot() {
	require(len(m.rejection(10, entryID(3, 1)).SendSnapshot) == 1, "a leader sent no snapshot to a follower that needs compacted entries, so the follower never catches up")
}

// acknowledgedSnapshot acknowledges each index before and after the delivery of a snapshot. The leader's first index,
// its first index in memory and its commit index all differ.
func acknowledgedSnapshot() {
	s := compactedFigure7
	s.notInMemory = true
	for _, delivered := range []raft.Index{0, 8} {
		for match := raft.Index(4); match <= 10; match++ {
			m := s.leader()
			m.acknowledgement(3, m.last())
			m.startSnapshot()
			situation := "a leader whose log starts at index 6 was sending a snapshot"
			if delivered > 0 {
				m.SnapshotSent(2, entryID(delivered, 6), true)
				situation = "a leader had delivered a snapshot up to index 8"
			}
			o := m.acknowledgement(2, match)
			state := m.progress(2).State
			if match >= max(s.snapshot, delivered) {
				require(state == raft.Replicate, "%s, and an acknowledgement of index %d did not start the pipeline, so the follower gets no entries", situation, match)
			} else {
				require(state == raft.SnapshotTransfer && len(o.SendSnapshot) == 0, "%s, and a late acknowledgement of index %d ended the transfer, so the leader sends the same data twice", situation, match)
			}
		}
	}
}

func transferTarget() {
	m := setup{}.establishedLeader()
	m.propose(1)
	m.slowDisk = true // the last entry is only in memory
	m.propose(1)
	must(m.Transfer(2))
	timeoutNow := func(from raft.NodeID, match raft.Index) bool {
		return len(m.acknowledgement(from, match).sent(raft.TimeoutNow)) > 0
	}
	require(!timeoutNow(2, 2), "a leader sent TimeoutNow to a follower that lacks entries, so that follower loses the election and the cluster has no leader")
	require(!timeoutNow(3, 3), "a leader sent TimeoutNow although the target of the transfer has not caught up, so leadership goes to the wrong member")
	require(timeoutNow(2, 3), "a leader did not send TimeoutNow when the target of a transfer caught up, so writes are refused for longer than necessary")
}

// replicating returns the leader of Figure 7, with the entries after index 3 in flight to member 2.
func replicating() *member {
	m := setup{terms: figure7.terms, configure: func(c *raft.Config) { c.MessageEntriesMax = 1 }}.leader()
	m.acknowledgement(2, 3)
	return m
}

func acknowledgedInEveryState() {
	for _, leader := range []func() *member{figure7.leader, replicating, sendingSnapshot} {
		m := leader()
		state := m.progress(2).State
		const situation = "a follower in the state %v acknowledged the whole log, and the leader "
		m.acknowledgement(2, m.last())
		require(m.Commit() == m.last(), situation+"did not commit, so writes wait", state)

		m = leader()
		must(m.Transfer(2))
		require(len(m.acknowledgement(2, m.last()).sent(raft.TimeoutNow)) > 0, situation+"did not complete the transfer to that follower, so writes are refused for longer than necessary", state)
	}
}

// rejectedPipeline rejects each request in flight, and then repeats the last acknowledgement.
func rejectedPipeline() {
	for prev := raft.Index(4); prev <= 10; prev++ {
		m := replicating()
		const situation = "a leader in Replicate with the match 3 received a rejection of index %d from a follower whose log ends just before it, and "
		probe, _ := m.rejection(prev, entryID(prev-1, figure7.terms[prev-2])).sentTo(2, raft.AppendEntries)
		require(probe.Prev.Index == prev-1, situation+"did not probe the hint at once, so the repair takes more time or entries than necessary", prev)
		m.acknowledgement(2, 3)
		require(m.progress(2).State == raft.Replicate, "a leader stayed in Probe after an acknowledgement that did not raise the match, so the follower waits for another probe")
	}
}

func rejectionDuringWrite() {
	m := setup{}.follower()
	m.slowDisk = true
	m.receive(appendRequest(1, raft.EntryID{}, 0, 1))
	response, _ := m.receive(appendRequest(1, entryID(2, 1), 0)).sentTo(2, raft.AppendEntriesReply)
	require(response.Reject, "a follower whose term was on disk did not reject a request at once, so the repair waits for unrelated writes")
}

func hintOfShortLog() {
	response, _ := setup{terms: []raft.Term{1, 3, 3}}.follower().receive(appendRequest(4, entryID(5, 2), 0)).sentTo(2, raft.AppendEntriesReply)
	require(response.Hint == entryID(1, 1), "a follower with the terms 1 3 3 rejected the previous entry 5@2 with the hint %v instead of 1@1, so the repair takes more round trips than necessary", response.Hint)
}
