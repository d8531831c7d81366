package unit

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// ask requests the member's vote in term 1.
func (m *member) ask(candidate raft.NodeID, logEnd raft.EntryID) (granted, responded bool) {
	for _, response := range m.receive(raft.Message{Type: raft.RequestVote, From: candidate, Term: 1, LogEnd: logEnd}) {
		if response.Type == raft.RequestVoteReply && response.To == candidate {
			return !response.Reject, true
		}
	}
	return false, false
}

// grants asks for a candidate with an empty log.
func (m *member) grants(candidate raft.NodeID) bool {
	granted, _ := m.ask(candidate, raft.EntryID{})
	return granted
}

var errFirstVote = errors.New("a member with an empty log that had not voted in the term did not grant its vote")

func repeatedVote() error {
	switch m := newMember(0, 0); {
	case !m.grants(2):
		return errFirstVote
	case !m.grants(2):
		return errors.New("a member did not grant a repeated request of the candidate that has its vote, so one lost response can cost the election")
	}
	return nil
}

// campaignsWithin lets ticks pass, and reports whether the member has started an election.
func (m *member) campaignsWithin(ticks int) bool {
	for range ticks {
		m.Tick()
	}
	return m.Status().Role != raft.Follower
}

func voterTimer() error {
	m := newMember(0, 0)
	most := m.config.ElectionTicks * 3 / 4
	switch {
	case m.campaignsWithin(most) || !m.grants(2):
		return errFirstVote
	case m.campaignsWithin(most):
		return errors.New("a member started an election less than an election timeout after it granted a vote, and so competes with its own candidate")
	case m.grants(3):
		return errors.New("a member voted for two candidates in one term")
	case !m.campaignsWithin(most):
		return errors.New("a refused request reset the election timer, so a candidate that can't win can keep this member from campaigning")
	}
	return nil
}

func refusedCandidate() error {
	m := newMember(3, 0)
	switch granted, responded := m.ask(2, raft.EntryID{Index: 2, Term: 1}); {
	case granted:
		return errors.New("a member with the last entry 3@1 voted for a candidate with the last entry 2@1")
	case !responded:
		return errors.New("a member did not respond to a candidate with an outdated log, so the candidate can't learn that it has lost")
	}
	if granted, _ := m.ask(3, raft.EntryID{Index: 3, Term: 1}); !granted {
		return errors.New("a member refused a candidate with an outdated log, and then did not vote for an up-to-date candidate of the same term")
	}
	if newMember(0, 10).grants(2) {
		return errors.New("a member voted although ignoresElections gave a reason: it had just started, and its peers had not yet confirmed that its disk is current")
	}
	return nil
}

func lostElection() error {
	m := newMember(0, 0)
	m.Campaign()
	m.receive(raft.Message{Type: raft.RequestPreVoteReply, From: 2, Term: 2})
	refuse := func(voter raft.NodeID) raft.Role {
		m.receive(raft.Message{Type: raft.RequestVoteReply, From: voter, Term: 2, Reject: true})
		return m.Status().Role
	}
	switch {
	case m.Status().Role != raft.Candidate:
		return errors.New("a pre-candidate with two of three pre-votes did not become a candidate")
	case refuse(2) != raft.Candidate:
		return errors.New("a candidate did not wait for the third voter after one refusal")
	case refuse(3) != raft.Follower:
		return errors.New("a candidate that two of three voters have refused did not give up, so it waits for a whole election timeout")
	}
	return nil
}

func timeoutRange() error {
	config := raft.DefaultConfig(1, 1, 1)
	config.ElectionTicks, config.HeartbeatTicks = 10, 1
	m, drawn := startMember(config, 0), map[int]bool{}
	for range 1000 {
		if m.Tick(); !m.grants(2) { // each grant resets the timer
			return errors.New("a member that granted a vote after every tick started an election, so its election timer was not reset")
		}
		_, timeout := m.ElectionTimer()
		if timeout < 10 || timeout >= 20 {
			return fmt.Errorf("with ElectionTicks 10, a member chose an election timeout of %d ticks; the timeout must be 10 to 19 ticks", timeout)
		}
		drawn[timeout] = true
	}
	if len(drawn) < 5 {
		return fmt.Errorf("1000 election timeouts had only %d of the 10 possible values, so candidates often start together", len(drawn))
	}
	return nil
}

func voteRequests() error {
	m := startMember(raft.DefaultConfig(1, 1, 1), 3, raft.Member{ID: 4})
	m.Campaign()
	var asked []raft.NodeID
	for _, request := range m.receive(raft.Message{Type: raft.RequestPreVoteReply, From: 2, Term: 2}) {
		switch {
		case request.Type != raft.RequestVote:
			continue
		case request.LogEnd != raft.EntryID{Index: 3, Term: 1}:
			return fmt.Errorf("a candidate with the last entry 3@1 requested a vote with the LogEnd %d@%d", request.LogEnd.Index, request.LogEnd.Term)
		case request.Transfer:
			return errors.New("a candidate set Transfer although no leader had asked for the election, so it can depose a leader that is alive")
		}
		asked = append(asked, request.To)
	}
	if slices.Sort(asked); !slices.Equal(asked, []raft.NodeID{2, 3}) {
		return fmt.Errorf("candidate 1 requested votes from the members %v; the other voters are 2 and 3, and 4 is a learner", asked)
	}
	return nil
}
