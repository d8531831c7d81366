package raft

import "testing"

// The driver may delay its writes while CatchingUp is true. If the commit index stops because the leader needs this disk,
// the delay must end within half an election timeout or three heartbeat intervals, whichever is more.
func TestCatchingUpEndsOnceCommitsWait(t *testing.T) {
	for _, c := range []struct{ electionTicks, heartbeatTicks, limit int }{{4, 1, 3}, {10, 2, 6}, {10, 3, 9}, {20, 2, 10}} {
		n := witness(t, func(cfg *Config, _ *DiskState) {
			cfg.ElectionTicks = c.electionTicks
			cfg.HeartbeatTicks = c.heartbeatTicks
		})
		// passInterval delivers entry 10, which the member never stores, and waits for the leader's next message.
		passInterval := func(commit, durable Index) {
			n.Receive(Message{Type: AppendEntries, From: 2, To: 1, Incarnation: 102, Term: 2,
				Prev: EntryID{2, 9}, Stamp: 55, Entries: []Entry{{Term: 2, Index: 10}}, Commit: commit, Match: durable})
			for range c.heartbeatTicks {
				n.Tick()
			}
		}
		passInterval(19, 20)
		for commit := Index(20); commit <= 30; commit++ {
			passInterval(commit, commit+1)
			if !n.CatchingUp() {
				t.Fatalf("%+v: CatchingUp is false, although the other members have committed entry %d", c, commit)
			}
		}
		for waited := c.heartbeatTicks; waited < c.limit; waited += c.heartbeatTicks {
			passInterval(30, 31)
		}
		if n.CatchingUp() {
			t.Errorf("%+v: CatchingUp is still true at the limit", c)
		}
	}
}
