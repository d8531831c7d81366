package raft_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func TestConfirmedBy(t *testing.T) {
	life := raft.Epoch{Boot: 1, Nonce: 7}
	valid := raft.Confirmation{Term: 2, Nonce: life.Nonce}
	for _, c := range []struct {
		name            string
		voters          int
		from            raft.NodeID
		confirmation    raft.Confirmation
		committed, want bool
	}{
		{"a voter of three", 3, 2, valid, true, true},
		{"before the first commit", 3, 2, valid, false, false},
		{"a learner", 3, 4, valid, true, false},
		{"a voter of four", 4, 2, valid, true, false},
		{"no confirmation", 3, 2, raft.Confirmation{}, true, false},
		{"an earlier term", 3, 2, raft.Confirmation{Term: 1, Nonce: life.Nonce}, true, false},
		{"a later term", 3, 2, raft.Confirmation{Term: 3, Nonce: life.Nonce}, true, false},
		{"another process", 3, 2, raft.Confirmation{Term: 2, Nonce: 8}, true, false},
	} {
		disk := diskWith(c.voters, 1, 1)
		disk.Snapshot.Config.Config = voters(c.voters, 1)
		s := newSingleNode(t, disk)
		s.lead(c.voters)
		s.receive(c.from, raft.Message{Type: raft.HeartbeatReply, Term: 2, Epoch: life})
		for id := raft.NodeID(2); c.committed && id <= 3; id++ {
			s.receive(id, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Match: 2, Epoch: life})
		}
		index, got := s.node.ConfirmedBy(c.from, c.confirmation)
		if got != c.want || got && index != 2 {
			t.Errorf("%s: index %d, confirmed %t", c.name, index, got)
		}
	}
}

func TestConfirmationNeedsDurableTerm(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	s.node.Report(raft.PeerReport{ID: 2})
	s.hold = true
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 2, Round: 1})
	if got := s.node.Confirmation(); got.Term != 0 {
		t.Errorf("before the term is durable: %+v", got)
	}
	s.hold = false
	s.run()
	if got := s.node.Confirmation(); got.Term != 2 {
		t.Errorf("after the term is durable: %+v", got)
	}
}

func TestConfirmationNeedsLeadersReport(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 2, Round: 1})
	if got := s.node.Confirmation(); got.Term != 0 {
		t.Errorf("before the leader's report: %+v", got)
	}
}
