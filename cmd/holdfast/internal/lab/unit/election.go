package unit

import (
	"errors"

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
