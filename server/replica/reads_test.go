package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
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
				sent = (arrived/5 + 1) * 5 // with the next retry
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
