package raft_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// slowCluster completes each member's writes after its number of ticks.
type slowCluster struct {
	*cluster
	writeTicks, waited map[raft.NodeID]int
}

func (c *slowCluster) pass() {
	for _, m := range c.members {
		if m.node == nil {
			continue
		}
		c.tick(m)
		if len(m.writes) > 0 {
			if c.waited[m.id]++; c.waited[m.id] >= c.writeTicks[m.id] {
				c.waited[m.id] = 0
				c.persist(m)
			}
		}
		if m.id%2 == 0 { // members that time out in one tick sometimes hear of each other first
			c.stabilize()
		}
	}
	c.stabilize()
}

// awaitCommit returns the leader once it has committed an entry of its term, or nil.
func (c *slowCluster) awaitCommit(ticks int) *member {
	for range ticks {
		c.pass()
		for _, m := range c.members {
			if m.node == nil || m.node.Role() != raft.Leader {
				continue
			}
			if term, _ := m.node.TermAt(m.node.Commit()); term == m.node.Term() {
				return m
			}
		}
	}
	return nil
}

// TestSlowDisksElect: some or all disks take up to 30 election timeouts for a write. The members
// elect a leader that commits and stays, and do so again after they have lost it.
func TestSlowDisksElect(t *testing.T) {
	for seed := range uint64(120 / raceDivisor) {
		rnd := rand.New(rand.NewPCG(seed, 2))
		cfg := defaultConfig()
		cfg.DisablePreVote, cfg.PeerClosedTicks = seed%4 == 3, rnd.IntN(2)
		size := []int{1, 3, 3, 5, 5}[seed%5]
		slow := cfg.ElectionTicks * []int{1, 3, 30}[rnd.IntN(3)]
		c := &slowCluster{newCluster(cfg, voters(size, 0)), map[raft.NodeID]int{}, map[raft.NodeID]int{}}
		c.seed, c.quiet = seed, true
		for k, fast := 0, rnd.IntN(size); k < size; k++ {
			m := c.members[(k+int(seed))%size]
			if m.hold = k >= fast; m.hold {
				c.writeTicks[m.id] = slow - rnd.IntN(slow/4)
			}
			c.start(m)
		}
		// An election takes two writes in sequence and a commit a third; the rest is for split votes.
		limit := 10 * (slow + cfg.ElectionTicks)
		what := fmt.Sprintf("seed %d, %d members, writes of %v ticks", seed, size, c.writeTicks)
		for range min(size, 2) {
			leader := c.awaitCommit(limit)
			if leader == nil {
				t.Fatalf("%s: no leader commits within %d ticks", what, limit)
			}
			term := leader.node.Term()
			for range 2 * slow {
				c.pass()
			}
			if leader.node.Role() != raft.Leader || leader.node.Term() != term {
				t.Fatalf("%s: n%s has lost term %d", what, leader.id, term)
			}
			c.cut[[2]raft.NodeID{leader.id, raft.NodeID(1 + rnd.IntN(size))}] = true // one log stays shorter
			_, err := leader.node.Propose([][]byte{{1}})
			c.fail(err)
			c.stabilize()
			c.crash(leader)
			for _, m := range c.members {
				if m.node != nil {
					m.node.PeerClosed(leader.id)
				}
			}
		}
		if c.failure != nil {
			t.Fatalf("%s: %v", what, c.failure)
		}
	}
}

// TestHungDiskDelaysNoElection: whichever member's disk hangs, the others elect a leader as
// quickly as without it.
func TestHungDiskDelaysNoElection(t *testing.T) {
	for seed := range uint64(60) {
		cfg := defaultConfig()
		cfg.DisablePreVote = seed%2 == 0
		hung := raft.NodeID(1 + seed%3)
		c := &slowCluster{newCluster(cfg, voters(3, 0)), map[raft.NodeID]int{hung: 1 << 30}, map[raft.NodeID]int{}}
		c.seed, c.quiet = seed, true
		for _, m := range c.members {
			c.start(m)
		}
		c.member(hung).hold = true
		c.member(hung).node.Campaign()
		if c.awaitCommit(6*cfg.ElectionTicks) == nil || c.failure != nil {
			t.Fatalf("seed %d: no leader while the disk of n%s hangs (%v)", seed, hung, c.failure)
		}
	}
}

// TestSplitSlowVote: all members that are up stand in one term, after one slow write each. If every voter has
// answered, the next election begins as after any split vote. Otherwise the candidates wait for the silent voter.
func TestSplitSlowVote(t *testing.T) {
	for _, up := range []int{3, 2} {
		cfg := defaultConfig()
		cfg.DisablePreVote = true
		slow := 15 * cfg.ElectionTicks
		c := &slowCluster{newCluster(cfg, voters(3, 0)), map[raft.NodeID]int{}, map[raft.NodeID]int{}}
		c.quiet = true
		for _, m := range c.members[up:] {
			c.crash(m)
		}
		for _, m := range c.members[:up] {
			m.hold, c.writeTicks[m.id] = true, 1<<30
			m.node.Campaign()
			c.run(m)
		}
		for range slow {
			c.pass()
		}
		for _, m := range c.members[:up] {
			m.hold, c.writeTicks[m.id] = false, 0
			c.persist(m)
		}
		if soon := c.awaitCommit(6*cfg.ElectionTicks) != nil; soon != (up == 3) {
			t.Errorf("%d members are up: a leader within 6 election timeouts: %v", up, soon)
		}
		if c.awaitCommit(2*slow) == nil || c.failure != nil {
			t.Errorf("%d members are up: no leader after the wait (%v)", up, c.failure)
		}
	}
}

// A candidate whose vote took at least half an election timeout to become durable gives the voters twice that time. The
// time includes the wait for an earlier write.
func TestCandidateWaitsTwiceItsOwnWrite(t *testing.T) {
	timeout := defaultConfig().ElectionTicks
	for earlier := range timeout {
		for own := range timeout {
			s := newSingleNode(t, diskWith(3, 1))
			s.hold = true
			s.receive(3, raft.Message{Type: raft.AppendEntries, Term: 1, Entries: entries(1, 1, 1)})
			s.receive(3, raft.Message{Type: raft.TimeoutNow, Term: 1})
			s.tick(earlier)
			s.complete()
			s.tick(own)
			s.complete()
			want := 2 * (earlier + own)
			if want < timeout {
				want = 0
			}
			s.tick(want + 1)
			if elapsed, _ := s.node.ElectionTimer(); elapsed != 1 || s.node.Role() != raft.Candidate {
				t.Fatalf("writes of %d and %d ticks: %d ticks later, the timer of the %s is at %d, want 1", earlier, own, want+1, s.node.Role(), elapsed)
			}
		}
	}
}
