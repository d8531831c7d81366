package replica

import "testing"

// These tests check rows of docs/reference/time.md. A tick is 100 ms.

func TestLeaseTimeAfterRestart(t *testing.T) {
	for name, tt := range map[string]struct {
		members     int
		restarted   func(*cluster) *member
		checkpoints bool
		least, most int64 // seconds left of 100, after 40
	}{
		"follower":         {3, (*cluster).follower, false, 58, 61},
		"leader":           {3, (*cluster).leader, false, 99, 102},
		"sole member":      {1, (*cluster).leader, false, 99, 102},
		"with checkpoints": {1, (*cluster).leader, true, 60, 72},
	} {
		c := newCluster(t, tt.members, func(cfg *Config) {
			if tt.checkpoints {
				cfg.CheckpointTicks = 50
			}
		})
		grant(c, c.leader(), 7, 100)
		c.tick(400)
		m := tt.restarted(c)
		m.crash()
		m.start()
		if r := c.leader().ask(&Request{Kind: TimeToLive, Lease: 7}); r.Err != nil || r.TTL < tt.least || r.TTL > tt.most {
			t.Errorf("%s: %d s left, error %v; want %d to %d s", name, r.TTL, r.Err, tt.least, tt.most)
		}
	}
}

// A member that restarts more often than its scrub interval still scrubs.
func TestScrubFollowsEachStart(t *testing.T) {
	m := lonely(t, 2400)
	for range 2 {
		m.crash()
		m.start()
		m.c.tick(99)
		early := m.r.Log.Scrubbed()
		m.c.tick(100)
		if later := m.r.Log.Scrubbed(); early.Bytes != 0 || later.Passes != 1 {
			t.Fatalf("scrubbed %+v before a 24th of the interval and %+v afterwards, want nothing and one pass", early, later)
		}
	}
}
