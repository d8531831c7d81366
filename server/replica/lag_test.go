package replica

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/window"
	"github.com/holdfast-db/holdfast/server/state"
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
		resume := lagging.stall(ToApply)
		other.r.Core.lag.credit = 1000 // has been busy
		for range 4 {
			other.mustPut("k", "v")
			c.tick(1)
		}
		var o outcomes
		o.send(other, "busy", new(Flow), 1, putOf(1<<20))
		o.send(other, "modest", new(Flow), 1, putOf(1))
		if c.tick(2); !slices.Equal(o.order, []string{"modest"}) {
			t.Errorf("the leader lags: %t; replies at first: %v", leaderLags, o.order)
		}
		if c.tick(8); slices.Contains(o.order, "busy") == leaderLags {
			t.Errorf("the leader lags: %t; replies after half an election timeout: %v", leaderLags, o.order)
		}
		if _, _, _, lagTicks := other.r.Core.Admission(); lagTicks == 0 {
			t.Errorf("the leader lags: %t; the pause was not counted", leaderLags)
		}
		o.send(other, "revocation", new(Flow), 1, &state.LeaseRevokeRequest{ID: 1})
		if c.settle(); !slices.Contains(o.order, "revocation") {
			t.Errorf("the leader lags: %t; a small write that needs an estimate waits", leaderLags)
		}
		if c.tick(15); len(o.order) != 3 {
			t.Errorf("the leader lags: %t; replies after an election timeout: %v", leaderLags, o.order)
		}
		resume()
	}
}

// A learner's lag concerns nobody else, and no peer can shorten a wait for the disk.
func TestWhoReportsLag(t *testing.T) {
	var l lag
	config := raft.Configuration{Members: []raft.Member{{ID: 1, Voter: true}, {ID: 2}}}
	for self, want := range map[raft.NodeID][]raft.NodeID{1: {2}, 2: nil} {
		l.setPeers(&config, self)
		if !slices.Equal(l.peers, want) {
			t.Errorf("member %d notifies %v, want %v", self, l.peers, want)
		}
	}
	core := newCluster(t, 3, nil).follower().r.Core
	core.lag.committed(core.applied+1, core.applied, core.now)
	core.lag.committed(core.applied+2, core.applied, core.now+1)
	if from := core.lagsFrom(); from != math.MaxUint64 {
		t.Errorf("a member with an idle apply actor lags from tick %d", from)
	}
	core.applyCredit--
	core.lag.applied(core.applied + 1)
	if from := core.lagsFrom(); from != math.MaxUint64 {
		t.Errorf("a member with a single entry lags from tick %d", from)
	}
}

// Each case gives a follower a notice at every tick, and counts the ticks at which that follower pauses. An election
// timeout has 100 ticks.
func TestWhichNoticesPause(t *testing.T) {
	const ticks = 150
	for name, tt := range map[string]struct {
		fromLeader  bool
		eager       bool
		busyBefore  int  // the ticks for which the member has been busy
		backlog     bool // the member's apply actor has old entries
		longCommand bool // of another member
		least, most int
	}{
		"a light load ignores a follower":              {},
		"a short burst pauses briefly":                 {busyBefore: 40, least: 3, most: 6},
		"a saturated member pauses for a while":        {busyBefore: 1000, least: 23, most: 26},
		"a long pause ends":                            {busyBefore: 1000, backlog: true, least: 48, most: 51},
		"a shared backlog excuses a follower":          {busyBefore: 1000, backlog: true, longCommand: true},
		"a light load waits for the leader":            {fromLeader: true, least: ticks, most: ticks},
		"a light load waits late for release 0.7":      {fromLeader: true, eager: true, least: 49, most: 51},
		"an old long command excuses nobody":           {fromLeader: true, longCommand: true, least: ticks, most: ticks},
		"a shared backlog excuses the leader at first": {fromLeader: true, backlog: true, longCommand: true, least: 49, most: 51},
	} {
		c := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTicks, cfg.TickMicros = 100, 10_000 })
		core := c.follower().r.Core
		from := raft.NodeID(6) - core.cfg.Member - core.leader
		if tt.fromLeader {
			from = core.leader
		}
		tick := func() {
			core.now++
			core.tickLag(new(Output))
		}
		core.applyCredit--
		for range tt.busyBefore {
			tick()
		}
		if tt.backlog {
			core.lag.committed(core.applied+1, core.applied, core.now-10)
		} else {
			core.applyCredit++
		}
		if tt.longCommand {
			core.turns.costWindow.Observe(core.windowTime(), true, false)
			core.turns.costWindow.Observe(core.windowTime()+time.Second, true, false)
			for range 2 {
				core.turns.costWindow.Applied(window.Report{All: time.Second, Longest: time.Second})
			}
		}
		paused := 0
		for range ticks {
			core.noteLag(from, tt.eager)
			tick()
			if core.lag.paused {
				paused++
			}
		}
		if paused < tt.least || paused > tt.most {
			t.Errorf("%s: the member has paused for %d ticks, want %d to %d", name, paused, tt.least, tt.most)
		}
	}
}

// The leader's own long transactions must not pause the clients of other members.
func TestOwnBacklogSendsNoNotice(t *testing.T) {
	for _, own := range []time.Duration{0, time.Second} {
		core := newCluster(t, 3, nil).leader().r.Core
		core.turns.costWindow.Applied(window.Report{All: time.Second, Own: own})
		core.applyCredit--
		core.lag.committed(core.applied+1, core.applied, core.now)
		core.lag.committed(core.applied+2, core.applied, core.now+1)
		core.now += 100
		var out Output
		core.tickLag(&out)
		if sent := len(out.Frames) > 0; sent != (own == 0) {
			t.Errorf("after %v of own work: %d notices", own, len(out.Frames))
		}
	}
}

// A saturated member gives a ninth of its time to a follower, but not for ever.
func TestLastingLagIsIgnored(t *testing.T) {
	core := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTicks = 100 }).leader().r.Core
	var paused [3]int // in each period of fifteen election timeouts
	for tick := range 4500 {
		core.applyCredit = core.cfg.ApplyBytesMax
		if core.lag.paused {
			paused[tick/1500]++
		} else {
			core.applyCredit--
		}
		core.noteLag(core.cfg.Member%3+1, false)
		core.now++
		core.tickLag(new(Output))
	}
	if paused[1] < 150 || paused[2] > 1 {
		t.Errorf("the member has paused for %v ticks", paused)
	}
}

func TestUnappliedIsBounded(t *testing.T) {
	var l lag
	for tick := range uint64(2 * unappliedMax) {
		l.committed(raft.Index(2*tick+1), 0, tick)
		l.committed(raft.Index(2*tick+2), 0, tick)
		if want := min(int(tick)+1, unappliedMax); len(l.unapplied) != want {
			t.Fatalf("%d records after tick %d, want %d", len(l.unapplied), tick, want)
		}
	}
}

// A follower's notices must not continue a long pause for the leader.
func TestLongPauseForLeaderEarnsNoCredit(t *testing.T) {
	core := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTicks = 100 }).follower().r.Core
	core.applyCredit--
	follower := 6 - core.cfg.Member - core.leader
	for tick := range 400 {
		if tick < 300 {
			core.noteLag(core.leader, false)
		}
		core.noteLag(follower, false)
		core.now++
		core.tickLag(new(Output))
	}
	if core.lag.paused {
		t.Errorf("the pause has lasted for %d ticks", core.lag.pauseTicks)
	}
}
