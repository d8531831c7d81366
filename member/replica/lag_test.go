package replica

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
)

// Busy clients wait for a member whose apply actor lags: briefly for a follower. For the leader they slow down
// to one write per election timeout. Modest clients wait for neither.
func TestPeersWaitForLaggingMember(t *testing.T) {
	for _, leaderLags := range []bool{false, true} {
		c := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTicks = 20 })
		lagging, other := c.follower(), c.leader()
		if leaderLags {
			lagging, other = other, lagging
		}
		tick := func(n int) {
			for range n {
				other.r.Core.admission.Delivered() // only a busy member pauses for a follower
				c.tick(1)
			}
		}
		tick(40)
		resume := lagging.stall(ToApply)
		for range 4 {
			other.mustPut("k", "v")
			tick(1)
		}
		var o outcomes
		o.send(other, "busy", new(Flow), 1, putOf(1<<20))
		o.send(other, "modest", new(Flow), 1, putOf(1))
		tick(2)
		if !slices.Equal(o.order, []string{"modest"}) {
			t.Errorf("the leader lags: %t; replies at first: %v", leaderLags, o.order)
		}
		tick(8)
		if slices.Contains(o.order, "busy") == leaderLags {
			t.Errorf("the leader lags: %t; replies after half an election timeout: %v", leaderLags, o.order)
		}
		if _, _, _, lagTicks := other.r.Core.Admission(); lagTicks == 0 {
			t.Errorf("the leader lags: %t; the pause was not counted", leaderLags)
		}
		o.send(other, "revocation", new(Flow), 1, &state.LeaseRevokeRequest{ID: 1})
		c.settle()
		if !slices.Contains(o.order, "revocation") {
			t.Errorf("the leader lags: %t; a small write that needs an estimate waits", leaderLags)
		}
		tick(15)
		if len(o.order) != 3 {
			t.Errorf("the leader lags: %t; replies after an election timeout: %v", leaderLags, o.order)
		}
		resume()
	}
}
