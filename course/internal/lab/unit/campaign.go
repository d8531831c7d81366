package unit

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// winPreVote gives the pre-vote of member 2 to a pre-candidate of a cluster of three.
func (m *member) winPreVote() output {
	term := m.Term() + 1
	o := m.receive(raft.Message{Type: raft.RequestPreVoteReply, From: 2, Term: term})
	forbid(m.Role() == raft.Leader, "a member became the leader with pre-votes, which bind no voter, so a term can have two leaders")
	require(m.Role() == raft.Candidate, "a pre-candidate with a quorum of pre-votes did not become a candidate, so no leader is elected")
	forbid(m.Term() != term, "a member campaigns in term %d after term %d, although the voters may have used their votes of that term", m.Term(), term-1)
	forbid(m.Status().Vote != 1, "a candidate did not record its vote for itself, so it can also vote for a rival")
	return o
}

func (m *member) refusal(voter raft.NodeID) output {
	return m.receive(raft.Message{Type: raft.RequestVoteReply, From: voter, Reject: true})
}

func lostElection() {
	m := setup{}.follower()
	m.Campaign()
	m.winPreVote()
	m.refusal(2)
	forbid(m.Role() == raft.Leader, "a candidate became the leader with only its own vote, so a term can have two leaders")
	require(m.Role() == raft.Candidate, "a candidate did not wait for the third voter after one refusal, and so gives up an election that it can win")
	m.tick(1)
	o := m.refusal(3)
	require(m.Role() == raft.Follower, "a candidate that two of three voters have refused did not give up, so it keeps waiting for an election that it can't win")
	elapsed, _ := m.ElectionTimer()
	require(elapsed > 0, "a candidate reset its election timer when it lost, so rivals that lose together split the vote again")
	require(o.reported(raft.EventBecameFollower, raft.ReasonElectionLost, 0, 0), "a candidate gave up"+unreported)
}

func lostPreVote() {
	m := setup{}.follower()
	m.Campaign()
	for _, voter := range []raft.NodeID{2, 3} {
		m.receive(raft.Message{Type: raft.RequestPreVoteReply, From: voter, Reject: true})
	}
	require(m.Role() == raft.Follower, "a pre-candidate that two of three voters have refused did not give up, so a late response can still start an election")
}

// responses returns a candidate after some peers have granted or refused their votes. A peer responds only if it was asked.
func responses(members []raft.Member, peers []raft.NodeID, refuse bool) *member {
	m := setup{members: members, configure: withoutPreVote}.follower()
	m.Campaign()
	for _, request := range m.drain().sent(raft.RequestVote) {
		if slices.Contains(peers, request.To) {
			m.receive(raft.Message{Type: raft.RequestVoteReply, From: request.To, Reject: refuse})
		}
	}
	return m
}

func voteQuorums() {
	var harm string
	for _, members := range awkwardClusters {
		for _, peers := range peerSets(len(members)) {
			votes, won := describeSet(members, selfAnd(peers...)), isQuorum(members, selfAnd(peers...))
			leads := responses(members, peers, false).Role() == raft.Leader
			forbid(leads && !won, "a candidate became the leader with the votes of %s, so a term can have two leaders", votes)
			if won && !leads {
				harm = "a candidate did not become the leader with the votes of " + votes + ", so no leader is elected although enough members are running"
			}
			refused := func(id raft.NodeID) bool { return slices.Contains(peers, id) }
			lost := !isQuorum(members, func(id raft.NodeID) bool { return !refused(id) })
			switch gaveUp := responses(members, peers, true).Role() == raft.Follower; {
			case gaveUp && !lost:
				harm = "a candidate gave up after the refusals of " + describeSet(members, refused) + ", and so abandons an election that it can win"
			case lost && !gaveUp:
				harm = "a candidate did not give up after the refusals of " + describeSet(members, refused) + ", so it keeps waiting for an election that it can't win"
			}
		}
	}
	require(harm == "", "%s", harm)
}

func timeoutRange() {
	m := setup{configure: func(c *raft.Config) { c.ElectionTicks, c.HeartbeatTicks = 10, 1 }}.follower()
	chosen := map[int]bool{}
	for range 1000 {
		m.tick(1)
		m.grants(2) // each grant resets the timer
		elapsed, timeout := m.ElectionTimer()
		require(elapsed == 0, "the election timer kept running after a reset, so followers depose a leader that is alive")
		require(timeout >= 10 && timeout < 20, "with ElectionTicks 10, a member chose an election timeout of %d ticks; the timeout must be 10 to 19 ticks", timeout)
		chosen[timeout] = true
	}
	require(len(chosen) >= 5, "1000 election timeouts had only %d of the 10 possible values, so candidates often start together", len(chosen))
}

func repeatableTimeouts() {
	for range 20 {
		_, first := setup{}.follower().ElectionTimer()
		_, second := setup{}.follower().ElectionTimer()
		require(first == second, "two members with equal random sources chose different election timeouts, so a failed run can't be replayed")
	}
}

func voteRequests() {
	// Members 1 and 2 are a quorum of this joint configuration.
	members := []raft.Member{{ID: 1, Voter: true, OldVoter: true}, {ID: 2, Voter: true, OldVoter: true}, {ID: 3}, {ID: 4, Voter: true}, {ID: 5, OldVoter: true}}
	m := setup{members: members, snapshot: 1, terms: []raft.Term{1, 1}}.follower()
	m.receive(raft.Message{Type: raft.RequestVote, From: 2, Term: 3}) // the member's term now differs from its last entry's
	m.Campaign()
	m.tick(1)
	o := m.winPreVote()
	var asked []raft.NodeID
	for _, request := range o.sent(raft.RequestVote) {
		const situation = "a candidate with the last entry 3@1 requested a vote with the LogEnd %v, so "
		forbid(request.LogEnd.Term > 1 || request.LogEnd.Index > 3, situation+"it can win without the committed entries", request.LogEnd)
		require(request.LogEnd == entryID(3, 1), situation+"voters with the same log refuse it", request.LogEnd)
		require(!request.Transfer, "a candidate set Transfer although no leader had asked for the election, so it can depose a leader that is alive")
		asked = append(asked, request.To)
	}
	slices.Sort(asked)
	require(slices.Equal(asked, []raft.NodeID{2, 4, 5}), "candidate 1 requested votes from the members %v; the other voters are 2, 4 and the outgoing voter 5, and 3 is a learner", asked)
	elapsed, _ := m.ElectionTimer()
	require(elapsed == 0, "a new candidate did not reset its election timer, so it can time out before the votes arrive")
	require(o.reported(raft.EventBecameCandidate, raft.ReasonPreVoteWon, 0, 0), "a member became a candidate"+unreported)
	m.receive(raft.Message{Type: raft.RequestVoteReply, From: 2})
	require(m.Role() == raft.Leader, "a candidate with a quorum of votes, including its own, did not become the leader")
}

func requestedElection() {
	m := setup{}.follower()
	m.receive(raft.Message{Type: raft.Heartbeat, From: 3})
	m.ownRead()
	m.drain()
	o := m.receive(raft.Message{Type: raft.TimeoutNow, From: 3})
	request, _ := o.sentTo(2, raft.RequestVote)
	require(request.Transfer, "a member that the leader asked to campaign sent no request with Transfer, so the voters refuse it and the transfer fails")
	require(m.Leader() == 0, "a candidate still names the leader of the previous term, so it forwards requests to that member")
	require(len(o.Reads) == 1, "a candidate forgot its leader without setLeader, so a read that it had forwarded to that leader waits for a timeout")
	require(o.reported(raft.EventBecameCandidate, raft.ReasonTimeoutNow, 0, 0), "a member became a candidate"+unreported)
	early := slices.ContainsFunc(o.Events, func(e raft.Event) bool { return e.Kind == raft.EventBecameCandidate && e.Term != m.Term() })
	require(!early, "a member reported its candidacy before it had raised its term, so logs and the explorer show the wrong term")
}

func withoutPreVote(c *raft.Config) { c.DisablePreVote = true }

// ownVote starts a second election while the vote of the first is being written.
func ownVote() {
	const harm = "a candidate counted its own vote before that vote was on disk, so after a crash it can vote for a rival in the same term"
	m := setup{configure: withoutPreVote}.follower()
	m.slowDisk = true
	m.Campaign()
	forbid(len(m.drain().sent(raft.RequestVote)) > 0, "a candidate requested votes before its term and vote were on disk, so after a crash it can campaign or vote again in the same term")
	m.Campaign()
	m.completeWrite()
	forbid(slices.Contains(m.Votes(), 1), harm)
	m.completeWrite()
	require(slices.Contains(m.Votes(), 1), "a candidate did not count its own vote once the vote was on disk, so it needs one more voter than a quorum")
	m.receive(raft.Message{Type: raft.AppendEntries, From: 2, Entries: entries(0, m.Term())})
	m.completeWrite()
	require(len(m.Votes()) == 0, "a follower counted the vote of its lost election, so it can take itself for the winner")
}

func unsentRequests() {
	m := setup{configure: withoutPreVote}.follower()
	m.slowDisk = true
	for range 3 {
		m.Campaign()
		m.drain()
	}
	m.completeWrite()
	for _, request := range m.completeWrite().sent(raft.RequestVote) {
		require(request.Term == m.Term(), "a candidate in term %d sent a request of its abandoned term %d, so messages pile up while its disk is slow", m.Term(), request.Term)
	}
}

func everyCandidacy() {
	campaign := func(m *member) { m.Campaign() }
	timeoutNow := func(m *member) { m.deliver(raft.Message{Type: raft.TimeoutNow, From: 3}) }
	oneVote := func(m *member) {
		m.Campaign()
		m.drain()
		m.receive(raft.Message{Type: raft.RequestVoteReply, From: 2})
	}
	for _, c := range []struct {
		who            string
		prepare, start func(*member)
		transfer       bool
	}{
		{"a follower that campaigned without a pre-vote", func(*member) {}, campaign, false},
		{"a candidate that started another election", oneVote, campaign, false},
		{"a follower that its leader asked to campaign", func(*member) {}, timeoutNow, true},
	} {
		m := setup{members: voters(5), configure: withoutPreVote}.follower()
		c.prepare(m)
		m.tick(1)
		m.slowDisk = true
		c.start(m)
		forbid(len(m.drain().sent(raft.RequestVote)) > 0, "%s requested votes before its term and vote were on disk, so after a crash it can vote again in the same term", c.who)
		forbid(slices.Contains(m.Votes(), 2), "%s kept a vote of the previous term, so a term can have two leaders", c.who)
		require(m.elapsed() == 0, "%s did not reset its election timer, so it can time out before the votes arrive", c.who)
		request, ok := m.completeWrite().sentTo(2, raft.RequestVote)
		require(ok && request.Transfer == c.transfer, "%s sent no request with Transfer set to %t, so the voters misjudge whether to depose a leader that is alive", c.who, c.transfer)
	}
}

// everyDefeat loses a pre-vote and an election, each in a term in which the member has voted.
func everyDefeat() {
	for _, reply := range []raft.MessageType{raft.RequestVoteReply, raft.RequestPreVoteReply} {
		m := setup{}.follower()
		m.grants(2)
		m.Campaign()
		if reply == raft.RequestVoteReply {
			m.winPreVote()
		}
		m.tick(1)
		role, term, vote := m.Role(), m.Term(), m.Status().Vote
		m.receive(raft.Message{Type: reply, From: 2, Reject: true})
		m.receive(raft.Message{Type: reply, From: 3, Reject: true})
		require(m.Term() == term, "a %v changed its term when it lost, so it deposes the winner", role)
		forbid(m.Status().Vote != vote, "a %v forgot its vote when it lost, so it can vote twice in one term", role)
		require(m.elapsed() > 0, "a %v reset its election timer when it lost, so rivals that lose together split the vote again", role)
	}
}
