package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// delayFrames delays each frame that match accepts by some ticks. The returned function lets one
// tick pass.
func (c *cluster) delayFrames(ticks int, match func(transport.Frame) bool) (tick func()) {
	type delayed struct {
		due int
		to  *member
		ev  Event
	}
	now, queue := 0, []delayed(nil)
	c.deliver = func(from, to raft.NodeID, f transport.Frame) int {
		if !match(f) {
			return 1
		}
		queue = append(queue, delayed{now + ticks, c.node(to), c.decode(from, f)})
		return 0
	}
	return func() {
		now++
		c.tick(1)
		for len(queue) > 0 && queue[0].due <= now {
			queue[0].to.queue = append(queue[0].to.queue, queue[0].ev)
			queue = queue[1:]
		}
		c.settle()
	}
}

func messageOfType(t raft.MessageType) func(transport.Frame) bool {
	return func(f transport.Frame) bool {
		m, err := transport.DecodeMessage(f.Payload)
		return f.Kind == transport.KindRaft && err == nil && m.Type == t
	}
}

// Requests complete on every member when a round trip takes longer than the retry interval of
// 5 ticks, and on a follower when its round takes longer than the election timeout of 10 ticks.
func TestRequestsOverSlowLinks(t *testing.T) {
	requests := map[string]func() *Request{
		"read":         func() *Request { return &Request{Kind: Read} },
		"keep-alive":   func() *Request { return &Request{Kind: KeepAlive, Lease: 7} },
		"time to live": func() *Request { return &Request{Kind: TimeToLive, Lease: 7} },
		"write":        func() *Request { return write(&state.LeaseGrantRequest{ID: 8, TTL: 600}) },
	}
	for name, request := range requests {
		for _, nodes := range []int{3, 5} {
			for role, pick := range map[string]func(*cluster) *member{"leader": (*cluster).leader, "follower": (*cluster).follower} {
				t.Run(fmt.Sprintf("%s on a %s of %d", name, role, nodes), func(t *testing.T) {
					c := newCluster(t, nodes, nil)
					grant(c, c.leader(), 7, 600)
					m, term := pick(c), c.leader().r.Core.term
					tick := c.delayFrames(4, func(transport.Frame) bool { return true })
					reply := m.begin(request())
					for i := 0; *reply == nil && i < 100; i++ {
						tick()
					}
					if r := *reply; r == nil || r.Err != nil || r.Term > term {
						t.Errorf("reply %+v; the term was %d", r, term)
					}
				})
			}
		}
	}
}

// A late response serves the reads that had arrived when its request was sent, and no others.
func TestLateReadIndexServesOnlyEarlierReads(t *testing.T) {
	const delay = 12
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	l.mustPut("k", "1")
	tick := c.delayFrames(delay, messageOfType(raft.ReadIndexReply))
	var replies []**Reply
	for now := range 40 {
		if now < 15 {
			replies = append(replies, f.begin(&Request{Kind: Read}))
		}
		for arrived, reply := range replies {
			sent := 0
			if arrived > 0 {
				// with the next retry, or at once after the first response has shown that the link is slow
				sent = min((arrived/5+1)*5, max(arrived, delay))
			}
			if got, want := *reply != nil, now >= sent+delay; got != want || got && (*reply).Err != nil {
				t.Fatalf("tick %d: the read of tick %d has the reply %+v", now, arrived, *reply)
			}
		}
		tick()
	}
	if w := f.r.Waiting(); w != (Waiting{}) {
		t.Errorf("the follower still holds %+v", w)
	}
}

// Once a member has seen a slow round, no request waits for a round that was in flight when the request arrived.
func TestRequestsOverSlowLinksWaitOnlyForTheirOwnRound(t *testing.T) {
	const oneWay = 2
	for name, request := range map[string]Request{"read": {Kind: Read}, "keep-alive": {Kind: KeepAlive, Lease: 7}} {
		for _, tt := range []struct {
			role       string
			pick       func(*cluster) *member
			roundTrips int
		}{{"leader", (*cluster).leader, 1}, {"follower", (*cluster).follower, 2}} {
			t.Run(name+" on a "+tt.role, func(t *testing.T) {
				c := newCluster(t, 5, func(cfg *Config) { cfg.ElectionTicks = 20 })
				grant(c, c.leader(), 7, 600)
				m := tt.pick(c)
				tick := c.delayFrames(oneWay, func(transport.Frame) bool { return true })
				begin := func() **Reply { r := request; return m.begin(&r) }
				for first := begin(); *first == nil; {
					tick()
				}
				var replies []**Reply
				for now := range 20 {
					replies = append(replies, begin())
					for arrived, reply := range replies {
						if got, want := *reply != nil, now >= arrived+2*oneWay*tt.roundTrips; got != want || got && (*reply).Err != nil {
							t.Fatalf("tick %d: the request of tick %d has the reply %+v", now, arrived, *reply)
						}
					}
					tick()
				}
			})
		}
	}
}

// A follower whose requests get no response sends at most one per tick, and stops at the limit. The retry then
// completes all reads.
func TestReadRoundsAreBounded(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.ElectionTicks, cfg.RequestTimeoutTicks = 100, 500 })
	c.tick(200)
	f := c.follower()
	tick := c.delayFrames(slowRoundTicks, messageOfType(raft.ReadIndexReply))
	for first := f.begin(&Request{Kind: Read}); *first == nil; {
		tick()
	}
	lost := 0
	c.deliver = func(_, _ raft.NodeID, frame transport.Frame) int {
		if messageOfType(raft.ReadIndex)(frame) {
			lost++
			return 0
		}
		return 1
	}
	var replies []**Reply
	for now := range 100 {
		replies = append(replies, f.begin(&Request{Kind: Read}), f.begin(&Request{Kind: Read}))
		if want := min(now+1, readRoundsMax); lost != want {
			t.Fatalf("tick %d: %d requests are in flight, want %d", now, lost, want)
		}
		c.tick(1)
	}
	c.deliver = nil
	c.tick(50)
	for i, reply := range replies {
		if *reply == nil || (*reply).Err != nil {
			t.Fatalf("read %d has the reply %+v", i, *reply)
		}
	}
}
