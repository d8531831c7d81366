package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// The simulator checks that idle ticks have no output. These tests cover what it can't see: that actors do become
// idle, and that requests time out on time.

// serverTiming gives a cluster the tick, heartbeat interval and election timeout of a server.
func serverTiming(cfg *Config) {
	d := DefaultConfig()
	cfg.TickMicros, cfg.HeartbeatTicks, cfg.ElectionTicks = d.TickMicros, d.HeartbeatTicks, d.ElectionTicks
}

// restingCluster returns three members that have a leader, and have had no request for several seconds.
func restingCluster(t *testing.T) *cluster {
	c := newCluster(t, 3, serverTiming)
	c.tick(200)
	c.leader().mustPut("k", "v")
	c.tick(300)
	return c
}

// busyTicks lets ticks pass, and counts for each actor of m the ticks that the actor had not declared idle.
func (c *cluster) busyTicks(m *member, ticks int) (busy [3]int) {
	for range ticks {
		for id := range busy {
			if m.r.IdleTicks(ActorID(id)) == 0 {
				busy[id]++
			}
		}
		c.tick(1)
	}
	return busy
}

func TestRestingMembersAreIdle(t *testing.T) {
	c := restingCluster(t)
	grant(c, c.leader(), 7, 600)
	c.tick(200)
	if got, want := c.busyTicks(c.follower(), 100), [3]int{ToCore: 0, ToLog: 1, ToApply: 1}; got != want {
		t.Errorf("in one second, the follower's actors need %v ticks, want %v", got, want)
	}
	if got, want := c.busyTicks(c.leader(), 100), [3]int{ToCore: 10, ToLog: 1, ToApply: 1}; got != want {
		t.Errorf("in one second, the leader's actors need %v ticks, want %v", got, want)
	}
}

// With ten writes and ten reads per second, a follower's core needs few ticks.
func TestFollowerIsIdleBetweenRequests(t *testing.T) {
	c := restingCluster(t)
	f, busy := c.follower(), 0
	for range 10 {
		f.mustPut("k", "v")
		f.begin(&Request{Kind: Read})
		busy += c.busyTicks(f, 10)[ToCore]
	}
	if busy > 25 {
		t.Errorf("the follower's core needs %d of 100 ticks", busy)
	}
}

// A follower that wakes up late must not reach its election timeout before it has processed queued heartbeats.
func TestFollowerIsIdleForHalfAnElectionTimeout(t *testing.T) {
	c := restingCluster(t)
	f := c.follower()
	c.cutOff(f)
	if idle := f.r.IdleTicks(ToCore); idle == 0 || idle >= 50 {
		t.Errorf("the follower is idle for %d ticks", idle)
	}
}

// The apply actor sees every tick of the election timeout before a lease's deadline, so that it notices a stall.
func TestLeaderIsAwakeBeforeLeaseExpires(t *testing.T) {
	c := restingCluster(t)
	l := c.leader()
	grant(c, l, 7, 5)
	left, _ := l.r.LeaseTicks(7)
	c.tick(int(left) - 100)
	if got := c.busyTicks(l, 100)[ToApply]; got != 100 {
		t.Errorf("the apply actor needs %d of the last 100 ticks", got)
	}
}

func TestRequestsTimeOutAtBusyTicks(t *testing.T) {
	forward := func(f transport.Frame) bool { return f.Kind == transport.KindForward }
	for name, tt := range map[string]struct {
		request *Request
		lost    func(transport.Frame) bool
		actor   ActorID // times the request out
	}{
		"write":          {write(&state.LeaseGrantRequest{ID: 8, TTL: 600}), forward, ToApply},
		"keep-alive":     {&Request{Kind: KeepAlive, Lease: 7}, forward, ToCore},
		"read":           {&Request{Kind: Read}, messageOfType(raft.ReadIndex), ToCore},
		"unapplied read": {&Request{Kind: Read}, messageOfType(raft.AppendEntries), ToApply},
	} {
		t.Run(name, func(t *testing.T) {
			c := restingCluster(t)
			l, f := c.leader(), c.follower()
			c.deliver = func(from, to raft.NodeID, frame transport.Frame) int {
				if (from == f.id || to == f.id) && tt.lost(frame) {
					return 0
				}
				return 1
			}
			l.mustPut("k", "w")
			reply, idle := f.begin(tt.request), 0
			for i := 0; *reply == nil && i < 1000; i++ {
				idle = f.r.IdleTicks(tt.actor)
				c.tick(1)
			}
			if *reply == nil || (*reply).Err == nil || idle != 0 {
				t.Errorf("the reply %+v came at a tick before which %d ticks were declared idle", *reply, idle)
			}
		})
	}
}
