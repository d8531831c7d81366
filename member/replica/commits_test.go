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
		lanes := m.r.Core.admission.Stats()
		if lanes.Main.Bytes < 100<<10 || lanes.Modest.Bytes < 1<<10 {
			t.Errorf("at the leader: %t; before the commit: %+v and %+v", atLeader, lanes.Main, lanes.Modest)
		}
		c.deliver = nil
		c.tick(10)
		lanes = m.r.Core.admission.Stats()
		if lanes.Main.Bytes+lanes.Modest.Bytes != 0 || lanes.Main.Cost == 0 || len(o.order) > 0 {
			t.Errorf("at the leader: %t; after the commit: %+v and %+v, replies %v", atLeader, lanes.Main, lanes.Modest, o.order)
		}
		if lanes.Sent+lanes.Appended > 0 {
			t.Errorf("at the leader: %t; records remain: %+v", atLeader, lanes)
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
	if lanes := f.r.Core.admission.Stats(); len(o.errs["lost"]) != 1 || lanes.Sent > 0 || lanes.Main.Bytes != 0 {
		t.Errorf("errors %v, lanes %+v", o.errs, lanes)
	}
}
