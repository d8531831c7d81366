package raft_test

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The timing of a server with default settings.
const (
	suspectTicks  = 30
	electionTicks = 100
)

var leaderEpoch = raft.Epoch{Boot: 1, Nonce: 7}

// watchfulFollower returns the first voter in the order of succession, which has just heard member 2, the leader.
func watchfulFollower(t *testing.T, disk raft.DiskState, tweak func(*raft.Config)) *singleNode {
	t.Helper()
	cfg := singleNodeConfig(1)
	cfg.ElectionTicks, cfg.HeartbeatTicks, cfg.PeerClosedTicks, cfg.SuspectTicks = electionTicks, 10, 3, suspectTicks
	if tweak != nil {
		tweak(&cfg)
	}
	n, err := raft.New(cfg, disk)
	if err != nil {
		t.Fatal(err)
	}
	s := &singleNode{t: t, node: n}
	s.hearLeader(leaderEpoch)
	return s
}

func (s *singleNode) hearLeader(life raft.Epoch) {
	s.t.Helper()
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 1, Round: 1, Epoch: life})
	if s.node.Leader() != 2 {
		s.t.Fatalf("after a heartbeat of member 2, the leader is %v", s.node.Leader())
	}
}

// silenceBorne ticks until the member gives up on its leader, and returns the number of ticks.
func (s *singleNode) silenceBorne() (ticks int) {
	for ; s.node.Leader() != 0; ticks++ {
		s.tick(1)
	}
	return ticks
}

func TestPatienceFollowsSilences(t *testing.T) {
	for silence, want := range map[int]int{0: suspectTicks, 10: suspectTicks, 12: 36, 29: 87} {
		s := watchfulFollower(t, diskWith(3, 1, 1), nil)
		s.tick(silence)
		s.hearLeader(leaderEpoch)
		if got := s.silenceBorne(); got != want {
			t.Errorf("after a silence of %d ticks, the leader is suspected after %d ticks, want %d", silence, got, want)
		}
		if count(s.sent, raft.RequestPreVote) != 2 || s.node.Term() != 1 {
			t.Errorf("a suspicion must begin with a pre-vote; the member sends %v", s.sent)
		}
	}
}

func TestFalseSuspicionBacksOff(t *testing.T) {
	s := watchfulFollower(t, diskWith(3, 1, 1), nil)
	s.silenceBorne()
	s.hearLeader(leaderEpoch)
	if got := s.silenceBorne(); got < electionTicks {
		t.Fatalf("after a false suspicion, the leader is suspected after %d ticks", got)
	}
	for range 45 * 60 * 10 { // 45 minutes of regular heartbeats
		s.hearLeader(leaderEpoch)
		s.tick(10)
	}
	s.hearLeader(leaderEpoch)
	if got := s.silenceBorne(); got != suspectTicks {
		t.Errorf("after a long calm, the leader is suspected after %d ticks", got)
	}
}

func TestRestartOfSuspectIsNoFalseSuspicion(t *testing.T) {
	s := watchfulFollower(t, diskWith(3, 1, 1), nil)
	s.silenceBorne()
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 2, Round: 1, Epoch: raft.Epoch{Boot: 2, Nonce: 9, Term: 1}})
	if got := s.silenceBorne(); got != suspectTicks {
		t.Errorf("the restarted leader is suspected after %d ticks", got)
	}
}

func TestOnlyTheElectionTimeoutApplies(t *testing.T) {
	for _, c := range []struct {
		name   string
		voters int
		tweak  func(*raft.Config)
	}{
		{"two voters", 2, nil},
		{"without PreVote", 3, func(c *raft.Config) { c.DisablePreVote = true }},
		{"without early campaigns", 3, func(c *raft.Config) { c.PeerClosedTicks = 0 }},
		{"without SuspectTicks", 3, func(c *raft.Config) { c.SuspectTicks = 0 }},
	} {
		s := watchfulFollower(t, diskWith(c.voters, 1, 1), c.tweak)
		if got := s.silenceBorne(); got < electionTicks {
			t.Errorf("%s: the leader is suspected after %d ticks", c.name, got)
		}
	}
}

// A voter that hears the leader refuses a suspicious peer, and grants the same request once it suspects the leader too.
func TestPreVoteNeedsOwnSuspicion(t *testing.T) {
	s := watchfulFollower(t, diskWith(3, 1, 1), nil)
	s.tick(suspectTicks - 1)
	if grantsVote(s.receive(3, raft.Message{Type: raft.RequestPreVote, Term: 2, LogEnd: raft.EntryID{Term: 1, Index: 1}})) {
		t.Fatal("the pre-vote was granted before this member's suspicion")
	}
	s.tick(1)
	if !grantsVote(s.sent) {
		t.Errorf("at its suspicion, the member sends %v", s.sent)
	}
}
