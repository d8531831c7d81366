package raft_test

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// idleCluster returns five voters at rest, with a heartbeat every 10 ticks. Member 1 leads.
func idleCluster() *cluster {
	cfg := defaultConfig()
	cfg.ElectionTicks = 45
	cfg.HeartbeatTicks = 10
	c := newCluster(cfg, voters(5, 0))
	c.quiet = true
	c.member(1).node.Campaign()
	c.stabilize()
	for range 3 * cfg.HeartbeatTicks {
		for _, m := range c.members {
			c.tick(m)
		}
		c.stabilize()
	}
	return c
}

// sleep gives a member the ticks that it calls idle, and one more tick. It returns the number of idle ticks.
func (c *cluster) sleep(t *testing.T, m *member) int {
	t.Helper()
	idle := m.node.IdleTicks()
	if idle > 0 && m.node.Leader() == 0 {
		t.Fatalf("n%s has no leader, but %d idle ticks", m.id, idle)
	}
	for tick := range idle {
		m.node.Tick()
		if m.node.HasReady(c.credit(m)) {
			t.Fatalf("n%s: tick %d of %d idle ticks causes %+v", m.id, tick+1, idle, m.node.Output(c.credit(m)))
		}
	}
	c.tick(m)
	return idle
}

// No idle tick causes output, whichever timer is running. The network fails after each setup, so that all timers expire.
func TestIdleTicksCauseNoOutput(t *testing.T) {
	propose := func(c *cluster) error {
		_, err := c.member(1).node.Propose([][]byte{{1}})
		c.stabilize()
		return err
	}
	read := func(id raft.NodeID) func(*cluster) error {
		return func(c *cluster) error {
			_, err := c.member(id).node.ReadIndex()
			return err
		}
	}
	for name, setup := range map[string]func(*cluster) error{
		"at rest":           func(*cluster) error { return nil },
		"a new commit":      propose,
		"the leader's read": read(1),
		"a follower's read": read(2),
		"a transfer":        func(c *cluster) error { return c.member(1).node.Transfer(2) },
		"a lazy follower": func(c *cluster) error {
			c.member(5).node.SetLazyCommit(true)
			return errors.Join(propose(c), propose(c))
		},
		"a removal": func(c *cluster) error {
			_, err := c.member(1).node.ProposeConfig(raft.ConfigChange{Remove: []raft.NodeID{5}})
			c.stabilize()
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := idleCluster()
			c.fail(setup(c))
			for _, m := range c.members {
				c.run(m)
				for ticks := 0; ticks < 3*c.cfg.ElectionTicks; {
					ticks += c.sleep(t, m) + 1
				}
				if m.node.Leader() != 0 {
					t.Errorf("n%s still has the leader n%s", m.id, m.node.Leader())
				}
			}
			if c.failure != nil {
				t.Error(c.failure)
			}
		})
	}
}

// A leader at rest sleeps from one heartbeat to the next, also after a read.
func TestLeaderAtRestWakesOnlyForHeartbeats(t *testing.T) {
	c := idleCluster()
	leader := c.member(1)
	for range 50 {
		if idle := c.sleep(t, leader); idle != c.cfg.HeartbeatTicks-1 || count(c.net, raft.Heartbeat) != 4 {
			t.Fatalf("the leader sleeps for %d ticks, and sends %v", idle, c.net)
		}
		_, err := leader.node.ReadIndex()
		c.fail(err)
		c.stabilize()
	}
	if c.failure != nil {
		t.Error(c.failure)
	}
}
