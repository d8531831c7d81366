package admission

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/internal/window"
	"github.com/holdfast-db/holdfast/raft"
)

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
	c := newController(follower)
	c.lag.committed(1, 0, c.now)
	c.lag.committed(2, 0, c.now+1)
	if from := c.LagsFrom(); from != math.MaxUint64 {
		t.Errorf("a member with an idle apply actor lags from tick %d", from)
	}
	c.applying = true
	c.lag.applied(1)
	if from := c.LagsFrom(); from != math.MaxUint64 {
		t.Errorf("a member with a single entry lags from tick %d", from)
	}
}

// Each case gives a follower a notice at every tick, and counts the ticks at which that follower pauses. An election
// timeout has 100 ticks.
func TestWhichNoticesPause(t *testing.T) {
	const ticks = 150
	for name, tt := range map[string]struct {
		fromLeader  bool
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
		"an old long command excuses nobody":           {fromLeader: true, longCommand: true, least: ticks, most: ticks},
		"a shared backlog excuses the leader at first": {fromLeader: true, backlog: true, longCommand: true, least: 49, most: 51},
	} {
		c := newController(follower)
		from := third
		if tt.fromLeader {
			from = c.leader
		}
		tick := func() {
			c.now++
			c.TickLag()
		}
		c.applying = true
		for range tt.busyBefore {
			tick()
		}
		if tt.backlog {
			c.lag.committed(1, 0, c.now-10)
		} else {
			c.applying = false
		}
		if tt.longCommand {
			c.costWindow.Observe(c.cfg.Clock(), true, false)
			c.costWindow.Observe(c.cfg.Clock()+time.Second, true, false)
			for range 2 {
				c.costWindow.Applied(window.Report{All: time.Second, Longest: time.Second})
			}
		}
		paused := 0
		for range ticks {
			c.PeerLags(from)
			tick()
			if c.lag.paused {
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
		c := newController(leader)
		c.costWindow.Applied(window.Report{All: time.Second, Own: own})
		c.applying = true
		c.lag.committed(1, 0, c.now)
		c.lag.committed(2, 0, c.now+1)
		c.now += 100
		notified := c.TickLag()
		if sent := len(notified) > 0; sent != (own == 0) {
			t.Errorf("after %v of own work: %d notices", own, len(notified))
		}
	}
}

// A saturated member gives a ninth of its time to a follower, but not for ever.
func TestLastingLagIsIgnored(t *testing.T) {
	c := newController(leader)
	var paused [3]int // in each period of fifteen election timeouts
	for tick := range 4500 {
		c.applying = false
		if c.lag.paused {
			paused[tick/1500]++
		} else {
			c.applying = true
		}
		c.PeerLags(third)
		c.now++
		c.TickLag()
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
	c := newController(follower)
	c.applying = true
	for tick := range 400 {
		if tick < 300 {
			c.PeerLags(c.leader)
		}
		c.PeerLags(third)
		c.now++
		c.TickLag()
	}
	if c.lag.paused {
		t.Errorf("the pause has lasted for %d ticks", c.lag.pauseTicks)
	}
}
