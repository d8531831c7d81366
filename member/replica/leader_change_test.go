package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A leader transfers leadership and exits before a follower's question arrives. The follower asks
// the next leader without waiting for a timeout.
func TestQuestionsSurviveTransfer(t *testing.T) {
	for name, kind := range map[string]RequestKind{"read": Read, "keep-alive": KeepAlive, "time to live": TimeToLive} {
		for _, toAsker := range []bool{false, true} {
			c := newCluster(t, 3, nil)
			old, asker := c.leader(), c.follower()
			grant(c, old, 7, 60)
			next := asker.id
			if !toAsker {
				next = 1 + 2 + 3 - old.id - asker.id
			}
			c.deliver = func(raft.NodeID, raft.NodeID, transport.Frame) int { return 0 }
			reply := asker.begin(&Request{Kind: kind, Lease: 7})
			c.deliver = nil
			if r := old.ask(&Request{Kind: TransferLeader, Member: next}); r.Err != nil {
				t.Fatal(r.Err)
			}
			old.crash()
			c.tick(2)
			if r := *reply; kind == Read && r != nil && r.Err == ErrLeaderChanged {
				reply = asker.begin(&Request{Kind: Read}) // as the driver does
				c.tick(1)
			}
			if r := *reply; r == nil || r.Err != nil || kind != Read && r.TTL <= 0 {
				t.Errorf("%s, the asking member leads: %t; reply %+v", name, toAsker, r)
			}
		}
	}
}

// A leader has confirmed a renewal with a quorum, but steps down before its state machine has
// caught up. The next leader renews the lease.
func TestRenewalSurvivesStepDown(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.leader()
	old.still = func(ev Event) bool { _, ok := ev.(applyEvent); return ok }
	grant(c, c.follower(), 7, 60) // the renewal must wait for the grant
	reply := old.begin(&Request{Kind: KeepAlive, Lease: 7})
	if r := old.ask(&Request{Kind: TransferLeader, Member: c.follower().id}); r.Err != nil || *reply != nil {
		t.Fatalf("transfer: %v; renewal: %+v", r.Err, *reply)
	}
	old.queue, old.still, old.held = append(old.queue, old.held...), nil, nil
	c.settle()
	if r := *reply; r == nil || r.Err != nil || r.TTL != 60 {
		t.Errorf("reply %+v", r)
	}
}

// A transfer's messages are lost, and a later transfer makes the third member the leader. The first request
// succeeds only if it left the choice to the leader.
func TestTransferSucceedsOnlyIfTargetLeads(t *testing.T) {
	for _, named := range []bool{true, false} {
		c := newCluster(t, 3, nil)
		old := c.leader()
		request, want := &Request{Kind: TransferLeader}, error(nil)
		if named {
			request.Member, want = c.follower().id, ErrTimeout
		}
		c.cutOff(old)
		reply := old.begin(request)
		c.deliver = nil
		third := 1 + 2 + 3 - old.id - old.r.Core.node.Transferee()
		if r := old.ask(&Request{Kind: TransferLeader, Member: third}); r.Err != nil || c.leader().id != third {
			t.Fatalf("transfer to %d: %v; member %d leads", third, r.Err, c.leader().id)
		}
		c.tick(old.config().RequestTimeoutTicks + 1)
		if r := *reply; r == nil || r.Err != want {
			t.Errorf("transfer to %d, and member %d leads: reply %+v, want error %v", request.Member, third, r, want)
		}
	}
}
