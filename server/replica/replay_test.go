package replica

import "testing"

func TestOnlyReplayedCommandsAreCounted(t *testing.T) {
	c := newCluster(t, 1, nil)
	m := c.leader()
	for range 5 {
		m.mustPut("k", "v")
	}
	if n := m.r.ReplayedCommands(); n != 0 {
		t.Errorf("a new member has replayed %d commands, want 0", n)
	}
	m.crash()
	m.start()
	c.leader().mustPut("k", "later")
	if n := m.r.ReplayedCommands(); n != 5 {
		t.Errorf("a restarted member has replayed %d commands, want 5", n)
	}
}
