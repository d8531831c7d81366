package replica

import "testing"

// A write's bytes leave the window at its commit, and not before, even if the apply actor is busy.
func TestCommitReleasesBytes(t *testing.T) {
	for _, atLeader := range []bool{true, false} {
		c := newCluster(t, 3, nil)
		m := c.follower()
		if atLeader {
			m = c.leader()
		}
		m.holdEntries()
		c.stopCommits()
		var o outcomes
		o.send(m, "main", new(Flow), 1, putOf(100<<10))
		o.send(m, "modest", new(Flow), 1, putOf(1<<10))
		c.settle()
		lanes := &m.r.Core.turns
		if lanes.main.bytes.get() < 100<<10 || lanes.modest.bytes.get() < 1<<10 {
			t.Errorf("at the leader: %t; before the commit: %+v and %+v", atLeader, lanes.main, lanes.modest)
		}
		c.deliver = nil
		c.tick(10)
		if lanes.main.bytes.get()+lanes.modest.bytes.get() != 0 || lanes.main.cost.get() == 0 || len(o.order) > 0 {
			t.Errorf("at the leader: %t; after the commit: %+v and %+v, replies %v", atLeader, lanes.main, lanes.modest, o.order)
		}
		if q := m.r.Core.commits; len(q.sent)+len(q.appended) > 0 {
			t.Errorf("at the leader: %t; records remain: %+v", atLeader, q)
		}
	}
}

// Writes that never reach the log leave no record behind.
func TestLostWritesLeaveNoRecord(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	c.dropForwarded()
	var o outcomes
	o.send(f, "lost", new(Flow), 1, putOf(100<<10))
	c.tick(f.r.Core.cfg.RequestTimeoutTicks + 2)
	if core := f.r.Core; len(o.errs["lost"]) != 1 || len(core.commits.sent) > 0 || core.turns.main.bytes.get() != 0 {
		t.Errorf("errors %v, records %+v, lane %+v", o.errs, core.commits, core.turns.main)
	}
}
