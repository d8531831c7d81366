package raft_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// The network may duplicate a response, but each voter has one vote.
func TestRepeatedVoteCountsOnce(t *testing.T) {
	s := newSingleNode(t, diskWith(5, 1, 1))
	s.node.Campaign()
	for range 20 {
		s.receive(2, raft.Message{Type: raft.RequestPreVoteReply, Term: 2})
	}
	if got := s.node.Votes(); !slices.Equal(got, []raft.NodeID{1, 2}) {
		t.Errorf("the counted pre-votes are %v, want those of members 1 and 2", got)
	}
}

// The timeouts cover [ElectionTicks, ElectionTicks+ElectionSpreadTicks), and nothing else.
func TestElectionSpread(t *testing.T) {
	for spread, want := range map[int][]int{1: {10}, 3: {10, 11, 12}} {
		cfg := singleNodeConfig(1)
		cfg.ElectionSpreadTicks = spread
		s := newSingleNodeWith(t, cfg, diskWith(3, 1))
		drawn := map[int]bool{}
		for range 50 {
			s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 1})
			_, timeout := s.node.ElectionTimer()
			drawn[timeout] = true
		}
		if got := slices.Sorted(maps.Keys(drawn)); !slices.Equal(got, want) {
			t.Errorf("spread %d: the timeouts are %v, want %v", spread, got, want)
		}
	}
}

// demoted returns member 1 as a follower of member 2, whose entry 1 has made member 1 a learner.
func demoted(t *testing.T, commit raft.Index) *singleNode {
	config := voters(3, 0)
	config.Members[0].Voter = false
	e := raft.Entry{Index: 1, Term: 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}
	s := newSingleNode(t, diskWith(3, 1))
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Entries: []raft.Entry{e}, Commit: commit})
	return s
}

// A voter campaigns until it knows that the loss of its vote is committed, because its log may be the only log that can
// win (thesis §4.2.2). After that, nothing makes the member campaign.
func TestDemotedVoterCampaignsOnlyUntilTheCommit(t *testing.T) {
	for name, cause := range map[string]func(*singleNode){
		"a timeout":  func(s *singleNode) { s.tick(2 * defaultConfig().ElectionTicks) },
		"Campaign":   func(s *singleNode) { s.node.Campaign() },
		"TimeoutNow": func(s *singleNode) { s.receive(2, raft.Message{Type: raft.TimeoutNow, Term: 1}) },
	} {
		for commit, want := range map[raft.Index]bool{0: true, 1: false} {
			s := demoted(t, commit)
			cause(s)
			if campaigns := s.node.Role() != raft.Follower; campaigns != want {
				t.Errorf("%s at commit index %d: the member is a %s", name, commit, s.node.Role())
			}
		}
	}
}

// A learner can't replace a silent leader, but stops naming that leader, so that its clients go elsewhere.
func TestLearnerForgetsASilentLeader(t *testing.T) {
	s := demoted(t, 1)
	s.tick(100 * defaultConfig().ElectionTicks)
	if _, err := s.node.ReadIndex(); s.node.Leader() != 0 || err != raft.ErrNoLeader {
		t.Errorf("the leader is n%s, and a read returns the error %v", s.node.Leader(), err)
	}
}

// Without CheckQuorum, a leader keeps its role alone, and a follower votes although its leader is alive.
func TestWithoutCheckQuorum(t *testing.T) {
	cfg := singleNodeConfig(1)
	cfg.DisableCheckQuorum = true
	leader := newSingleNodeWith(t, cfg, diskWith(3, 1, 1))
	leader.lead(3)
	leader.tick(3 * cfg.ElectionTicks)
	if leader.node.Role() != raft.Leader {
		t.Errorf("a leader that hears nobody has become a %s", leader.node.Role())
	}
	follower := newSingleNodeWith(t, cfg, diskWith(3, 1, 1))
	follower.receive(2, raft.Message{Type: raft.Heartbeat, Term: 1})
	sent := follower.receive(3, raft.Message{Type: raft.RequestVote, Term: 2, LogEnd: raft.EntryID{Term: 1, Index: 1}})
	if !grantsVote(sent) {
		t.Errorf("a follower responds to a candidate with %v", sent)
	}
}

// A transfer blocks proposals for one election timeout at most, however often the caller repeats the request.
func TestTransferEndsAfterOneElectionTimeout(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	s.lead(3)
	for range 5 {
		for tick := range defaultConfig().ElectionTicks {
			if err := s.node.Transfer(3); err != nil {
				t.Fatal(err)
			}
			s.replicated(2, 2)
			s.tick(1)
			if ended := s.node.Transferee() == 0; ended != (tick+1 == defaultConfig().ElectionTicks) {
				t.Fatalf("after %d ticks, the transfer has ended: %t", tick+1, ended)
			}
		}
		s.propose()
	}
}
