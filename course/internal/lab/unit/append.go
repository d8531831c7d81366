package unit

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// acknowledged returns the highest index that the member has acknowledged.
func (o output) acknowledged() (match raft.Index) {
	for _, m := range o.sent(raft.AppendEntriesReply) {
		if !m.Reject {
			match = max(match, m.Match)
		}
	}
	return match
}

// appendRequest is a request of member 2, the leader of this term, with entries of the given terms.
func appendRequest(term raft.Term, prev raft.EntryID, commit raft.Index, terms ...raft.Term) raft.Message {
	return raft.Message{Type: raft.AppendEntries, From: 2, Term: term, Prev: prev, Commit: commit, Entries: entries(prev.Index, terms...)}
}

// staleSuffix: the leader of term 2 shares only 1@1 and 2@1 with the follower, has committed its own 3@2, and sends 2@1
// alone. The paper's leader may do so, but Holdfast's never probes below the last shared entry.
func staleSuffix() {
	for _, request := range []raft.Message{appendRequest(2, entryID(1, 1), 3, 1), appendRequest(2, entryID(2, 1), 3)} {
		m := setup{terms: []raft.Term{1, 1, 1}}.follower()
		match := m.receive(request).acknowledged()
		const situation = "a follower with entries 1@1 to 3@1 received a request that ends at 2@1 from a leader that has committed 3@2, and "
		forbid(m.Commit() > 2, situation+"committed its stale entry 3@1")
		forbid(match > 2, situation+"acknowledged index 3, where its entry differs from the leader's")
		require(m.Commit() == 2, situation+"did not commit index 2, so its clients wait")
		require(match == 2, situation+"did not acknowledge index 2, so the leader can't continue")
	}
}

func staleRequest() {
	m := setup{snapshot: 2, terms: []raft.Term{1}}.follower()
	forbid(m.receive(appendRequest(2, entryID(1, 1), 0, 1)).acknowledged() > 2,
		"a follower acknowledged its stale entry 3@1 after a request of term 2 with only committed entries, so the leader counts a copy that doesn't exist")
}

func missingPrev() {
	for _, prev := range []raft.EntryID{entryID(3, 2), entryID(4, 2)} {
		for _, terms := range [][]raft.Term{nil, {2}} {
			m := setup{terms: []raft.Term{1, 1, 1}}.follower()
			o := m.receive(appendRequest(2, prev, 0, terms...))
			const situation = "a follower with entries 1@1 to 3@1 received a request with the previous entry %v, and "
			forbid(o.acknowledged() > 0 || m.last() > 3, situation+"accepted it, so logs that agree on an entry differ before that entry", prev)
			response, _ := o.sentTo(2, raft.AppendEntriesReply)
			require(response.Reject, situation+"did not reject it, so the leader never repairs the log", prev)
		}
	}
}

func conflictingEntry() {
	m := setup{terms: []raft.Term{1, 1, 1, 1}}.follower()
	match := m.receive(appendRequest(2, entryID(1, 1), 1, 1, 2)).acknowledged()
	const situation = "a follower with entries 1@1 to 4@1 received 2@1 and 3@2 with the commit index 1, and "
	term, _ := m.TermAt(3)
	forbid(match >= 3 && term != 2, situation+"acknowledged index 3 without storing 3@2, so the members apply different entries")
	forbid(m.Commit() > 1, situation+"committed entries that the leader has not committed")
	require(match == 3 && m.last() == 3, situation+"did not replace its entries from index 3 and acknowledge them, so its log is never repaired")
}

func lateRequests() {
	m := setup{}.follower()
	require(m.receive(appendRequest(1, raft.EntryID{}, 0, 1, 1, 1)).acknowledged() == 3, "a follower with an empty log did not acknowledge entries 1@1 to 3@1, so no write commits")
	for _, terms := range [][]raft.Term{{1}, nil} {
		m.receive(appendRequest(1, entryID(1, 1), 0, terms...))
		forbid(m.last() < 3, "a late request made a follower remove entries that it had acknowledged, so a committed entry can be lost")
	}
}

func compactedEntries() {
	m := setup{snapshot: 3}.follower()
	const situation = "a follower that has committed and compacted up to index 3 received the entries after 1@1 up to %d@1, and "
	require(m.receive(appendRequest(1, entryID(1, 1), 0, 1)).acknowledged() == 3, situation+"did not acknowledge index 3, so the leader keeps sending committed entries", 2)
	match := m.receive(appendRequest(1, entryID(1, 1), 0, 1, 1, 1)).acknowledged()
	forbid(match > m.last(), situation+"acknowledged an entry that it has not stored, so a committed entry can be lost", 4)
	require(match == 4, situation+"did not acknowledge index 4, so it never catches up", 4)
}

func durableAcknowledgement() {
	m := setup{}.follower()
	m.slowDisk = true
	for range 2 { // the duplicate finds the entry in memory
		forbid(m.receive(appendRequest(1, raft.EntryID{}, 0, 1)).acknowledged() > 0, "a follower acknowledged an entry before the entry was on disk, so a crash can lose a committed entry")
	}
	require(m.completeWrite().acknowledged() == 1, "a follower did not acknowledge an entry that is on its disk, so no write commits")
}

func overloadedFollower() {
	m := setup{snapshot: 1, configure: func(c *raft.Config) { c.UncommittedBytesMax = entryBytes }}.follower()
	m.slowDisk = true
	m.receive(appendRequest(1, entryID(1, 1), 0, 1))
	m.receive(appendRequest(1, entryID(2, 1), 0, 1))
	require(m.last() == 3, "a follower dropped entries before twice UncommittedBytesMax waited for its disk, so replication is slower than necessary")
	o := m.receive(appendRequest(1, entryID(3, 1), 0, 1))
	require(m.last() == 3, "a follower appended entries although twice UncommittedBytesMax waited for its disk, so a stalled disk exhausts its memory")
	require(o.dropped(raft.ReasonOverloaded, 2), "an overloaded follower dropped a request"+unreported)
	m.receive(appendRequest(1, entryID(3, 1), 2))
	require(m.Commit() == 2, "an overloaded follower dropped a request without entries, so it does not learn the commit index")
}

func appendedConfiguration() {
	m := setup{}.follower()
	request := appendRequest(1, raft.EntryID{}, 0, 1, 1, 1)
	addLearner(&request.Entries[1], 4)
	m.receive(request)
	forbid(m.last() >= 2 && m.ConfigAt().Index != 2, "a follower appended a configuration without adopting it, so it can win an election with a quorum of the old members")
	longer, conflicting := request, request
	longer.Entries = slices.Concat(request.Entries, entries(3, 1))
	conflicting.Term, conflicting.Entries = 2, slices.Concat(request.Entries[:2], entries(2, 2))
	for _, overlapping := range []raft.Message{request, longer, conflicting} {
		again := slices.ContainsFunc(m.receive(overlapping).Events, func(e raft.Event) bool { return e.Kind == raft.EventConfigAppended })
		require(!again, "a follower adopted a configuration again although its log already had the entry, so it records one membership change twice")
	}
	o := m.receive(appendRequest(2, entryID(3, 2), 3))
	require(o.reported(raft.EventConfigCommitted, raft.ReasonNone, 0, 2), "a follower did not commit a configuration with advanceCommit, so it never notes that the membership change is complete")
}

func twoLeaders() {
	m := setup{}.follower()
	for _, terms := range [][]raft.Term{nil, {1}, {1}} {
		m.tick(1)
		m.receive(appendRequest(1, raft.EntryID{}, 0, terms...))
		elapsed, _ := m.ElectionTimer()
		require(elapsed == 0 && m.Leader() == 2, "a follower did not note a request as a message from its leader, so it can start an election although the leader is alive")
	}
	rival := appendRequest(1, entryID(1, 1), 0, 1)
	rival.From = 3
	m.receive(rival)
	forbid(m.last() > 1, "a follower appended the entries of a second leader in one term although heardLeader returned false, so its log mixes two histories")
}

// exitedLeader sends requests for which heardLeader returns true without recording the sender as the leader.
func exitedLeader() {
	for _, prev := range []raft.EntryID{{}, entryID(1, 1), entryID(5, 1)} {
		m := setup{snapshot: 1}.follower()
		m.receive(raft.Message{Type: raft.Heartbeat, From: 2})
		m.PeerClosed(2)
		_, ok := m.receive(appendRequest(1, prev, 1, 1)).sentTo(2, raft.AppendEntriesReply)
		require(ok, "a member that believed its leader had exited did not respond to the sender of a request, so a leader that is still alive waits")
	}
}

// followerState describes a follower that has received four entries and committed index 2.
type followerState struct {
	who                  string
	slowDisk, overloaded bool
	log, leaderLog       []raft.Term
}

// everyRequest returns a case for each state of the follower and each range of the leader's log. The leader's commit
// index is below the follower's, inside the follower's log, or beyond that log.
func everyRequest() (cases []func()) {
	short, longer := []raft.Term{1, 1, 1, 1}, []raft.Term{1, 1, 1, 1, 1, 1}
	for _, s := range []followerState{
		{who: "a follower", log: short, leaderLog: longer},
		{who: "a follower", log: short, leaderLog: []raft.Term{1, 1, 2, 2, 2, 2}},
		{who: "a follower", log: short, leaderLog: []raft.Term{1, 1, 1, 2, 2, 2}},
		{who: "a follower", log: []raft.Term{1, 1, 3, 3}, leaderLog: []raft.Term{1, 1, 2, 2, 4, 4}},
		{who: "a follower with a slow disk", slowDisk: true, log: short, leaderLog: longer},
		{who: "an overloaded follower", slowDisk: true, overloaded: true, log: short, leaderLog: longer},
	} {
		for last := range raft.Index(len(s.leaderLog) + 1) {
			for prev := range last + 1 {
				for _, leaderCommit := range []raft.Index{5, 3, 1} {
					cases = append(cases, func() { s.judgeRequest(prev, last, leaderCommit) })
				}
			}
		}
	}
	return cases
}

func (s followerState) follower() *member {
	m := setup{configure: func(c *raft.Config) {
		if s.overloaded {
			c.UncommittedBytesMax = entryBytes
		}
	}}.follower()
	m.slowDisk = s.slowDisk
	m.receive(appendRequest(slices.Max(s.log), raft.EntryID{}, 2, s.log...))
	require(m.last() == 4 && m.Commit() == 2, "a follower with an empty log did not adopt a request's entries and commit index, so it never catches up")
	m.tick(1)
	return m
}

// shared returns the last index at which the two logs match.
func (s followerState) shared() (index raft.Index) {
	for int(index) < len(s.log) && s.log[index] == s.leaderLog[index] {
		index++
	}
	return index
}

// judgeRequest sends the leader's entries after prev, up to last.
func (s followerState) judgeRequest(prev, last, leaderCommit raft.Index) {
	m, terms := s.follower(), append([]raft.Term{0}, s.leaderLog...)
	request := appendRequest(slices.Max(terms), entryID(prev, terms[prev]), leaderCommit, s.leaderLog[prev:last]...)
	received := fmt.Sprintf("the entries after %v up to %v", request.Prev, entryID(last, terms[last]))
	if prev == last {
		received = fmt.Sprintf("an empty request with the previous entry %v", request.Prev)
	}
	situation := fmt.Sprintf("%s had the terms %v and the commit index 2, received %s from a leader with the commit index %d, and", s.who, s.log, received, leaderCommit)
	drop := s.overloaded && last > max(prev, 2)
	reject := !drop && prev > s.shared()
	commit, match := max(2, min(leaderCommit, last)), max(2, last)
	if drop || reject {
		commit, match = 2, 0
	}
	o := m.receive(request)
	response, _ := o.sentTo(2, raft.AppendEntriesReply)
	forbid(s.slowDisk && o.acknowledged() > max(2, leaderCommit), "%s acknowledged entries that were not on disk, so a crash can lose a committed entry", situation)
	for i := raft.Index(1); i <= max(m.Commit(), o.acknowledged()); i++ {
		term, _ := m.TermAt(i)
		forbid(i > m.last() || term != terms[i], "%s committed or acknowledged index %d without the leader's entry, so the members apply different entries", situation, i)
	}
	forbid(!s.slowDisk && m.last() < s.shared(), "%s removed entries that match the leader's, so a committed entry can be lost", situation)
	require(!s.slowDisk || o.acknowledged() == 0, "%s acknowledged committed entries that were not on its disk, so after a crash it has less than the leader has recorded", situation)
	require(m.elapsed() == 0, "%s did not reset its election timer, so it can depose a leader that is alive", situation)
	require(o.dropped(raft.ReasonOverloaded, 2) == drop, "%s did not apply the memory bound exactly as in step 3, so it drops or processes the wrong requests", situation)
	require(response.Reject == reject, "%s did not check the previous entry exactly as in step 4, so the leader misjudges its log", situation)
	rewritten := slices.ContainsFunc(o.Events, func(e raft.Event) bool { return e.Kind == raft.EventTruncated && e.Index <= s.shared() })
	require(!rewritten, "%s truncated entries that match the leader's, so it must write those entries again", situation)
	require(m.Commit() == commit, "%s has the commit index %d instead of %d, so it applies entries at the wrong time", situation, m.Commit(), commit)
	if !s.slowDisk && !reject {
		require(response.Match == match, "%s did not acknowledge index %d, so the leader can't continue", situation, match)
	}
}

// twoConfigurations sends two configurations in one request, which extends the log or replaces its end.
func twoConfigurations() {
	for _, terms := range [][]raft.Term{nil, {1, 1}} {
		m := setup{terms: terms}.follower()
		request := appendRequest(2, raft.EntryID{}, 1, 2, 2)
		for i := range request.Entries {
			addLearner(&request.Entries[i], raft.NodeID(4+i))
		}
		m.receive(request)
		term, _ := m.TermAt(2)
		forbid(term == 2 && m.ConfigAt().Index != 2, "a follower appended two configurations without adopting the second, so it can win an election with a quorum of the old members")
		m.receive(appendRequest(3, entryID(1, 2), 1, 3))
		term, _ = m.TermAt(2)
		forbid(term == 3 && m.ConfigAt().Index != 1, "a follower did not return to the first of two configurations when the second was truncated, so it counts the wrong quorum")
	}
}

// addLearner turns an entry into a configuration of three voters and this learner.
func addLearner(e *raft.Entry, id raft.NodeID) {
	e.Type, e.Data = raft.EntryConfig, raft.AppendConfiguration(nil, setup{members: voters(3, raft.Member{ID: id})}.disk().Snapshot.Config.Config)
	e.CRC = raft.EntryCRC(*e)
}
