package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// holdForwards collects forwarded requests instead of delivering them.
func (c *cluster) holdForwards() *[]Event {
	held := new([]Event)
	c.deliver = func(from, _ raft.NodeID, f transport.Frame) int {
		if f.Kind != transport.KindForward {
			return 1
		}
		*held = append(*held, c.decode(from, f))
		return 0
	}
	return held
}

// A link holds a follower's requests for several request timeouts, and then a former leader refuses
// them all. The follower queues one refusal for each request that still waits, even if the network
// also duplicates frames, and those requests succeed.
func TestRefusalsAreBounded(t *testing.T) {
	const most = 8
	for _, copies := range []int{1, 5} {
		c := newCluster(t, 3, func(cfg *Config) { cfg.PendingMax = most })
		old, f := c.leader(), c.follower()
		held := c.holdForwards()
		var replies [most]**Reply
		for range 4 {
			c.tick(71) // the earlier requests time out
			for i := range replies {
				replies[i] = f.begin(write(&mvcc.PutRequest{Key: []byte("k")}))
			}
		}
		c.deliver = nil
		resume := f.stall(ToApply)
		if r := old.ask(&Request{Kind: TransferLeader, Member: 1 + 2 + 3 - old.id - f.id}); r.Err != nil {
			t.Fatal(r.Err)
		}
		for range copies {
			old.queue = append(old.queue, *held...)
		}
		c.settle()
		if q := QueuedIn(f.held); len(*held) != 4*most || q.Refused != most {
			t.Errorf("%d copies of %d requests: %d refusals are queued, want %d", copies, len(*held), q.Refused, most)
		}
		resume()
		c.tick(2)
		for i, r := range replies {
			if *r == nil || (*r).Err != nil {
				t.Errorf("%d copies, request %d: %+v", copies, i, *r)
			}
		}
		if w := f.r.Waiting(); w != (Waiting{}) {
			t.Errorf("%d copies: the follower still holds %+v", copies, w)
		}
	}
}

// An overloaded leader may refuse one request many times. Each refusal leads to another attempt.
func TestRequestIsResentAfterEachRefusal(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.ApplyGapMax = 1 })
	l, f := c.leader(), c.follower()
	resume := l.stall(ToApply)
	f.mustPut("k", "1")
	f.mustPut("k", "2")
	reply := f.begin(write(&mvcc.PutRequest{Key: []byte("k")}))
	c.tick(5)
	if *reply != nil {
		t.Fatalf("the overloaded leader took the request: %+v", *reply)
	}
	resume()
	c.tick(2)
	if *reply == nil || (*reply).Err != nil {
		t.Errorf("reply %+v", *reply)
	}
}
