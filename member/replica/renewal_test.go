package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A machine that is paused, or moved to another host, has a clock that stands still, too. Its member finds out
// that it no longer leads before it renews a lease that has expired.
func TestRenewalAfterMachineStoodStill(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	grant(c, l, 7, 5)
	if r := l.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 5 {
		t.Fatalf("keep-alive: %+v", r)
	}
	c.cutOff(l)
	successor := l
	for range 200 {
		for _, m := range c.nodes {
			if m == l {
				continue
			}
			m.queue = append(m.queue, TickEvent{To: ToCore}, TickEvent{To: ToLog}, TickEvent{To: ToApply})
			if m.r.Core.role == raft.Leader {
				successor = m
			}
		}
		c.settle()
	}
	if _, there := successor.r.Apply.State().Lease(7); there {
		t.Fatal("the lease is still there")
	}
	if r := l.begin(&Request{Kind: KeepAlive, Lease: 7}); *r != nil && (*r).TTL > 0 {
		t.Errorf("renewed: %+v", **r)
	}
}

// A leader that has handed over doesn't call a lease dead which its successor granted.
func TestRenewalOfLeaseGrantedBySuccessor(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, s := c.leader(), c.follower()
	grant(c, l, 7, 5)
	if r := l.ask(&Request{Kind: KeepAlive, Lease: 7}); r.Err != nil || r.TTL != 5 {
		t.Fatalf("keep-alive: %+v", r)
	}
	c.deliver = func(from, to raft.NodeID, f transport.Frame) int {
		if to == l.id {
			return 0
		}
		return 1
	}
	l.begin(&Request{Kind: TransferLeader, Member: s.id})
	if r := s.begin(write(&state.LeaseGrantRequest{ID: 9, TTL: 5})); *r == nil || (*r).Err != nil || (*r).Result.Err != nil {
		t.Fatalf("grant: %+v", *r)
	}
	if r := l.begin(&Request{Kind: KeepAlive, Lease: 9}); *r != nil && (*r).TTL < 0 {
		t.Errorf("not found: %+v", **r)
	}
}
