package raft_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The labs let students omit the hooks, so only these tests cover the following rules.

func nodeWithSuccession(t *testing.T) *singleNode {
	cfg := singleNodeConfig(1)
	cfg.PeerClosedTicks = 3
	n, err := raft.New(cfg, diskWith(3, 1))
	if err != nil {
		t.Fatal(err)
	}
	return &singleNode{t: t, node: n}
}

func TestHeartbeatDiscardsDeferredRequest(t *testing.T) {
	for _, request := range []raft.MessageType{raft.RequestVote, raft.RequestPreVote} {
		s := nodeWithSuccession(t)
		s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1})
		s.receive(2, raft.Message{Type: request, Term: 2})
		s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1})
		s.sent = nil
		s.node.PeerClosed(3)
		s.run()
		if count(s.sent, raft.RequestVoteReply)+count(s.sent, raft.RequestPreVoteReply) > 0 {
			t.Errorf("a %v from before the last heartbeat got a response: %v", request, s.sent)
		}
	}
}

func TestExitedLeaderIsFollowedOnlyInLaterTerm(t *testing.T) {
	s := nodeWithSuccession(t)
	s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1})
	s.node.PeerClosed(3)
	s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1})
	if s.node.Leader() != 0 {
		t.Fatal("a late heartbeat of an exited leader has ended the election")
	}
	s.receive(2, raft.Message{Type: raft.RequestPreVoteReply, Term: 2})
	s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 2})
	if s.node.Leader() != 3 {
		t.Errorf("a %v doesn't follow the restarted member, which has won term 2", s.node.Role())
	}
}

func TestSlowCandidateWaitsUntilAllVotersRespond(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1))
	s.hold = true
	s.node.Campaign()
	s.receive(2, raft.Message{Type: raft.RequestPreVoteReply, Term: 2})
	s.tick(defaultConfig().ElectionTicks)
	s.hold = false
	s.run()
	timerRuns := func() bool {
		before, _ := s.node.ElectionTimer()
		s.tick(1)
		after, _ := s.node.ElectionTimer()
		return after != before
	}
	if timerRuns() {
		t.Error("the election timer runs before any voter can have responded")
	}
	s.receive(2, raft.Message{Type: raft.RequestVoteReply, Term: 2, Reject: true})
	s.receive(3, raft.Message{Type: raft.RequestVoteReply, Term: 2, Reject: true})
	if !timerRuns() {
		t.Error("the election timer stands still after every voter has responded")
	}
}

// Each method is false for the types of message in which its field has the paper's meaning.
func TestReusedFields(t *testing.T) {
	for typ := raft.RequestPreVote; typ <= raft.Disown; typ++ {
		m := raft.Message{Type: typ, Reject: true, Commit: 1}
		got := [3]bool{m.LowSpace(), m.QuorumHasSpace(), m.LazyCommit()}
		want := [3]bool{typ == raft.HeartbeatReply, typ == raft.Heartbeat, typ == raft.AppendEntriesReply}
		if got != want {
			t.Errorf("%v: LowSpace, QuorumHasSpace and LazyCommit are %v", typ, got)
		}
	}
}
