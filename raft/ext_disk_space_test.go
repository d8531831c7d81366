package raft_test

import (
	"math/bits"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The leader of five voters counts the disks with space, for every set of full disks.
func TestSpaceForAQuorum(t *testing.T) {
	for set := range uint(1 << 5) {
		full := func(id raft.NodeID) bool { return set>>(id-1)&1 == 1 }
		s := newSingleNode(t, diskWith(5, 1, 1))
		s.lead(5)
		s.tick(defaultConfig().HeartbeatTicks)
		s.node.SetLowSpace(full(1))
		for id := raft.NodeID(2); id <= 5; id++ {
			s.receive(id, raft.Message{Type: raft.HeartbeatReply, Term: 2, Round: 1, Reject: full(id)})
		}
		withSpace := 5 - bits.OnesCount(set)
		peersWithSpace := 4 - bits.OnesCount(set>>1)
		if s.node.QuorumLacksSpace() != (withSpace < 3) || s.node.PeersHaveQuorum() != (peersWithSpace >= 3) {
			t.Errorf("full disks %05b: QuorumLacksSpace is %t, PeersHaveQuorum is %t", set, s.node.QuorumLacksSpace(), s.node.PeersHaveQuorum())
		}
	}
}

// While a voter waits for a read from the leader's disk, the commit index understates how far the other disks are.
func TestHeldByOthers(t *testing.T) {
	s := leaderOfOldLog(t, 5)
	s.replicated(201, 2)
	if got := s.node.HeldByOthers(); got != s.node.Commit() {
		t.Errorf("no voter waits: the result is %d, want the commit index %d", got, s.node.Commit())
	}
	s.rejectAll(3)
	if got := s.node.HeldByOthers(); got != 201 {
		t.Errorf("a voter waits: the result is %d, want the highest match index 201", got)
	}
}
