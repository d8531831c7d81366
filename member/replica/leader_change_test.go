package replica

import (
	"context"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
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

func TestTransferToTheLeaderSucceeds(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	if r := leader.ask(&Request{Kind: TransferLeader, Member: leader.id}); r.Err != nil || c.leader() != leader {
		t.Errorf("error %v; member %d leads, want %d", r.Err, c.leader().id, leader.id)
	}
}

// A timeout would tell the client to try again, although the transfer can never succeed.
func TestTransferToNonVoterIsRefused(t *testing.T) {
	c := newCluster(t, 3, nil)
	leader := c.leader()
	learner := c.join()
	add := MemberChange{Op: AddMember, ID: learner.id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1}
	if r := leader.ask(changeMember(add)); r.Err != nil {
		t.Fatal(r.Err)
	}
	for name, target := range map[string]raft.NodeID{"a learner": learner.id, "an unknown member": 9} {
		if r := leader.ask(&Request{Kind: TransferLeader, Member: target}); r.Err != raft.ErrBadTransferee {
			t.Errorf("transfer to %s: %v, want %v", name, r.Err, raft.ErrBadTransferee)
		}
	}
}

// A leader appends its own client's write, and is deposed. The write is applied once, whether or not the next leader has
// the entry.
func TestDeposedLeaderResendsItsWrites(t *testing.T) {
	for _, replicated := range []bool{false, true} {
		c := newCluster(t, 3, nil)
		old := c.leader()
		c.tick(5)
		c.deliver = func(from, to raft.NodeID, _ transport.Frame) int {
			if to == old.id || from == old.id && !replicated {
				return 0
			}
			return 1
		}
		reply := old.begin(write(&mvcc.PutRequest{Key: []byte("once")}))
		c.cutOff(old)
		c.tick(4 * old.config().ElectionTicks)
		if c.leader() == old || *reply != nil {
			t.Fatalf("member %d leads; reply %+v", c.leader().id, *reply)
		}
		c.deliver = nil
		if got := c.await(reply); got.Err != nil {
			t.Errorf("replicated %t: %v", replicated, got.Err)
		}
		c.tick(5)
		if version, _ := old.versionOf("once"); version != 1 {
			t.Errorf("replicated %t: the write was applied %d times", replicated, version)
		}
	}
}

// A client gives up on a deposed leader, and writes the key through another member. The first write must not follow.
func TestCanceledWriteIsNotResent(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.leader()
	c.tick(5)
	c.cutOff(old)
	ctx, cancel := context.WithCancel(t.Context())
	first := write(&mvcc.PutRequest{Key: []byte("key"), Value: []byte("first")})
	first.Client = ctx
	reply := old.begin(first)
	cancel()
	c.tick(4 * old.config().ElectionTicks)
	c.leader().mustPut("key", "second")
	c.deliver = nil
	if got := c.await(reply); got.Err == nil {
		t.Error("the canceled write has succeeded")
	}
	c.tick(5)
	if got := old.get("key"); got != "second" {
		t.Errorf("the value is %q", got)
	}
}

// A forwarded renewal needs no round of heartbeats if its follower and the leader form a quorum.
func TestForwardedRenewalConfirmsLeader(t *testing.T) {
	for _, tc := range []struct {
		members int
		want    bool
	}{{3, true}, {5, false}} {
		c := newCluster(t, tc.members, nil)
		leader, follower := c.leader(), c.follower()
		grant(c, leader, 7, 60)
		follower.step(PeerReportEvent{Report: raft.PeerReport{ID: leader.id}})
		c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
			if f.Kind == transport.KindRaft {
				return 0
			}
			return 1
		}
		reply := follower.begin(&Request{Kind: KeepAlive, Lease: 7})
		if served := *reply != nil; served != tc.want {
			t.Errorf("%+v: without heartbeats, the reply is %+v", tc, *reply)
		}
		c.deliver = nil
		if got := c.await(reply); got.Err != nil || got.TTL != 60 {
			t.Errorf("%+v: reply %+v", tc, got)
		}
	}
}
