package servertest

import (
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
)

const (
	// timeout bounds every wait. It is generous, because tests often share a machine.
	timeout      = time.Minute
	pollInterval = 5 * time.Millisecond
)

// Leader waits until a majority of the members follows one leader, and returns that leader's index. A leader that was
// just killed or cut off from the majority is never returned. Leader fails the test at once if no majority is running
// and connected.
func (c *Cluster) Leader() (leader int) {
	c.t.Helper()
	c.await("Leader", "an election", func() bool {
		c.t.Helper()
		majority := c.majority()
		if majority == nil {
			c.t.Fatalf("servertest: Leader: no majority of the %d members is running and connected; call Restart or Heal first", len(c.members))
		}
		statuses := make([]status, len(majority))
		for at, i := range majority {
			statuses[at] = c.members[i].status()
		}
		at := slices.IndexFunc(statuses, func(s status) bool { return s.Leading && followers(statuses, s) > len(c.members)/2 })
		if at >= 0 {
			leader = majority[at]
		}
		return at >= 0
	})
	return leader
}

// followers counts the members that follow a leader in its term, including the leader.
func followers(statuses []status, leader status) (n int) {
	for _, s := range statuses {
		if s.Term == leader.Term && s.Leader == leader.Leader {
			n++
		}
	}
	return n
}

// majority returns the running members of the side that has more than half of all members, or nil.
func (c *Cluster) majority() []int {
	for i := range c.members {
		side := slices.DeleteFunc(c.all(), func(j int) bool {
			return !c.members[j].process.Running() || c.network.IsCut(faultnet.Direction{From: i, To: j})
		})
		if len(side) > len(c.members)/2 {
			return side
		}
	}
	return nil
}

// start starts members, and waits until all members of the majority serve clients.
func (c *Cluster) start(method string, members []int) {
	c.t.Helper()
	for _, i := range members {
		if err := c.members[i].failure(); err != nil {
			c.t.Errorf("servertest: member %d %v", i, err)
		}
		if err := c.network.Up(i); err != nil {
			c.t.Fatalf("servertest: %s: %v", method, err)
		}
		if err := c.members[i].start(); err != nil {
			c.t.Fatalf("servertest: %s: member %d: %v", method, i, err)
		}
	}
	for _, i := range members {
		if err := c.members[i].connect(); err != nil {
			c.t.Fatalf("servertest: %s: member %d: %v", method, i, err)
		}
	}
	c.await(method, "the members to serve clients", func() bool {
		c.t.Helper()
		majority := c.majority()
		for _, i := range members {
			if m := c.members[i]; !m.process.Running() {
				m.killed = true // reported here, and not again at cleanup
				c.t.Fatalf("servertest: %s: member %d exited during startup: %s", method, i, m.process.LogTail(1))
			}
		}
		return !slices.ContainsFunc(majority, func(i int) bool { return !c.members[i].status().Ready })
	})
}

// await polls until done returns true, and fails the test after the timeout.
func (c *Cluster) await(method, what string, done func() bool) {
	c.t.Helper()
	for began := time.Now(); !done(); time.Sleep(pollInterval) {
		if time.Since(began) > timeout {
			c.t.Fatalf("servertest: %s: timed out after %v waiting for %s", method, timeout, what)
		}
	}
}
