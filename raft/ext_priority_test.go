package raft_test

import (
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// rankedNode is member 1 of three, with an election timeout of 100 ticks and the given reports of members 2 and 3.
func rankedNode(t *testing.T, seed uint64, priority int32, two, three raft.PeerReport) *singleNode {
	t.Helper()
	cfg := singleNodeConfig(1)
	cfg.ElectionTicks, cfg.HeartbeatTicks = 100, 10
	cfg.PeerClosedTicks, cfg.Priority = 3, priority
	cfg.Rand = rand.New(rand.NewPCG(seed, 1))
	n, err := raft.New(cfg, diskWith(3, 1, 1))
	if err != nil {
		t.Fatal(err)
	}
	two.ID, three.ID = 2, 3
	n.Report(two)
	n.Report(three)
	return &singleNode{t: t, node: n}
}

func (s *singleNode) ticksUntilCampaign() (ticks int) {
	for s.run(); s.node.Role() == raft.Follower; ticks++ {
		s.node.Tick()
		s.run()
	}
	return ticks
}

// Member 3 is the leader that fails. Member 1 has the lowest ID, so it goes first among equals.
func TestOrderOfSuccession(t *testing.T) {
	const first, equal, last = -1, 0, 1
	for _, c := range []struct {
		about      string
		priority   int32
		two, three raft.PeerReport
		place      int
	}{
		{"equal settings", 0, raft.PeerReport{ElectionTicks: 100}, raft.PeerReport{ElectionTicks: 100}, equal},
		{"unknown settings", 0, raft.PeerReport{}, raft.PeerReport{}, equal},
		{"a higher priority", 2, raft.PeerReport{Priority: 1}, raft.PeerReport{Priority: 9}, first},
		{"a lower priority", -1, raft.PeerReport{}, raft.PeerReport{}, last},
		{"a longer timeout", 0, raft.PeerReport{ElectionTicks: 51}, raft.PeerReport{ElectionTicks: 51}, equal},
		{"twice the timeout", 0, raft.PeerReport{ElectionTicks: 50}, raft.PeerReport{ElectionTicks: 50}, last},
		{"the longer of two long timeouts", 0, raft.PeerReport{ElectionTicks: 20}, raft.PeerReport{ElectionTicks: 10}, last},
		{"a long timeout and a higher priority", 1, raft.PeerReport{ElectionTicks: 10}, raft.PeerReport{ElectionTicks: 10}, first},
	} {
		t.Run(c.about, func(t *testing.T) {
			follower := func(seed uint64) *singleNode {
				s := rankedNode(t, seed, c.priority, c.two, c.three)
				s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1, Round: 1})
				return s
			}
			s := follower(0)
			s.peerClosed(3)
			if ticks := s.ticksUntilCampaign(); (ticks > 0) != (c.place == last) || ticks > 6 {
				t.Errorf("campaigns %d ticks after the leader's exit", ticks)
			}
			for seed := range uint64(20) {
				s := follower(seed)
				_, drawn := s.node.ElectionTimer()
				ticks := s.ticksUntilCampaign()
				if right := map[int]bool{first: 100 <= ticks && ticks < 150, equal: ticks == drawn, last: 150 <= ticks && ticks < 200}; !right[c.place] {
					t.Errorf("campaigns after %d ticks of silence, with a timeout of %d", ticks, drawn)
				}
			}
		})
	}
}

// leadFor lets the followers respond at each tick, until a transfer starts. A lagging follower acknowledges no entry
// after the first. leadFor returns the ticks that have passed.
func (s *singleNode) leadFor(limit int, lagging raft.NodeID) (ticks int) {
	for ; ticks < limit && s.node.Transferee() == 0; ticks++ {
		s.respond(lagging)
		s.node.Tick()
		s.run()
	}
	return ticks
}

func (s *singleNode) respond(lagging raft.NodeID) {
	st := s.node.Status()
	for _, p := range st.Progress {
		if p.ID != lagging || p.Match == 0 {
			s.receive(p.ID, raft.Message{Type: raft.AppendEntriesReply, Term: st.Term, Match: st.Last})
		}
		s.receive(p.ID, raft.Message{Type: raft.HeartbeatReply, Term: st.Term, Round: 1})
	}
}

func TestTransferPrefersVoterThatKeepsUp(t *testing.T) {
	for lagging, want := range map[raft.NodeID]raft.NodeID{0: 3, 3: 2} {
		s := rankedNode(t, 0, 0, raft.PeerReport{ElectionTicks: 1000}, raft.PeerReport{ElectionTicks: 100})
		s.lead(3)
		s.leadFor(20, lagging)
		if _, err := s.node.Propose([][]byte{[]byte("x")}); err != nil {
			t.Fatal(err)
		}
		s.run()
		s.leadFor(100, lagging)
		if got := s.node.Successor(func(raft.NodeID) bool { return false }); got != want {
			t.Errorf("member %d lags, and the successor is %d", lagging, got)
		}
		if err := s.node.Transfer(0); err != nil || s.node.Transferee() != want {
			t.Errorf("member %d lags, and the transfer goes to %d: %v", lagging, s.node.Transferee(), err)
		}
	}
}

// The preferred member responds, but never campaigns.
func TestFailedReturnsBecomeRarer(t *testing.T) {
	s := rankedNode(t, 0, 0, raft.PeerReport{Priority: 1}, raft.PeerReport{Priority: 2})
	s.lead(3)
	for attempt, timeouts := range []int{30, 30, 60, 120, 240, 480, 960, 960} {
		if attempt == 2 { // from now on, member 2 would be due first
			s.node.Report(raft.PeerReport{ID: 2})
		}
		if ticks := s.leadFor(200_000, 0); ticks/100 != timeouts || s.node.Transferee() != 3 {
			t.Fatalf("attempt %d: a transfer to member %d after %d ticks", attempt, s.node.Transferee(), ticks)
		}
		for s.node.Transferee() != 0 {
			s.respond(0)
			s.node.Tick()
			s.run()
		}
	}
	s.node.Report(raft.PeerReport{ID: 3})
	s.leadFor(1921*100, 0)
	s.node.Report(raft.PeerReport{ID: 3, Priority: 2})
	for range 30 * 100 {
		s.node.PeerLags(3)
		s.leadFor(1, 0)
	}
	if ticks := s.leadFor(200_000, 0); (ticks+1)/100 != 30 {
		t.Errorf("after a long calm, a transfer starts after %d ticks", ticks)
	}
}

func TestLeadershipStays(t *testing.T) {
	for about, reports := range map[string][2]raft.PeerReport{
		"equal priorities": {{}, {}},
		"shorter timeouts": {{ElectionTicks: 10}, {ElectionTicks: 10}},
	} {
		s := rankedNode(t, 0, 0, reports[0], reports[1])
		s.lead(3)
		s.leadFor(70*100, 0)
		if s.node.Transferee() != 0 || s.node.Role() != raft.Leader {
			t.Errorf("%s: the leader hands over", about)
		}
	}
}

// Priorities are known only from reports. If the driver passes on no report, a leader with a low priority stays.
func TestLeadershipStaysWithoutReports(t *testing.T) {
	cfg := singleNodeConfig(1)
	cfg.Priority = -1
	s := newSingleNodeWith(t, cfg, diskWith(3, 1, 1))
	s.lead(3)
	s.leadFor(70*cfg.ElectionTicks, 0)
	if s.node.Transferee() != 0 || s.node.Role() != raft.Leader {
		t.Error("the leader hands over")
	}
}
