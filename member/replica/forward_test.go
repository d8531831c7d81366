package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A frame that the network delivers three times is applied once.
func TestDuplicatedForward(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
		if f.Kind == transport.KindForward {
			return 3
		}
		return 1
	}
	f.mustPut("a", "1")
	got, err := f.ask(&Request{Kind: Read}).View.KV.Range(&mvcc.RangeRequest{Key: []byte("a")})
	if err != nil || got.KVs[0].Version != 1 {
		t.Errorf("version %d, %v", got.KVs[0].Version, err)
	}
	c.checkEqual()
}

// What a leader took along when it failed is sent to the next one. Should the first have passed it
// on in time, it is done once.
func TestForwardToFailingLeader(t *testing.T) {
	for _, arrives := range []bool{false, true} {
		c := newCluster(t, 3, nil)
		f := c.follower()
		c.deliver = func(_, _ raft.NodeID, fr transport.Frame) int {
			if fr.Kind == transport.KindForward && !arrives {
				return 0
			}
			return 1
		}
		reply := f.begin(write(&mvcc.PutRequest{Key: []byte("a"), Value: []byte("1")}))
		c.leader().crash()
		c.deliver = nil
		for range 200 {
			c.tick(1)
		}
		if *reply == nil || (*reply).Err != nil {
			t.Fatalf("the leader had it: %t; reply %+v", arrives, *reply)
		}
		got, err := f.ask(&Request{Kind: Read}).View.KV.Range(&mvcc.RangeRequest{Key: []byte("a")})
		if err != nil || len(got.KVs) != 1 || got.KVs[0].Version != 1 {
			t.Errorf("the leader had it: %t; %+v, %v", arrives, got, err)
		}
	}
}

// A forward that is lost is ambiguous: the client gets a timeout, and as long as the
// leader and the connection stay it is never sent again.
func TestLostForward(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	sent := 0
	c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
		if f.Kind == transport.KindForward {
			sent++
			return 0
		}
		return 1
	}
	if r := f.put("a", "1"); r.Err != ErrTimeout || sent != 1 {
		t.Errorf("%v after %d sends", r.Err, sent)
	}
}

// A member that no longer leads refuses the request, which then goes to the member
// that does.
func TestForwardToFormerLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	held := []Event{}
	c.deliver = func(from, _ raft.NodeID, fr transport.Frame) int {
		if fr.Kind == transport.KindForward {
			held = append(held, c.decode(from, fr))
			return 0
		}
		return 1
	}
	old := c.leader()
	reply := f.begin(write(&mvcc.PutRequest{Key: []byte("a"), Value: []byte("1")}))
	c.deliver = nil
	if r := old.ask(&Request{Kind: TransferLeader, Member: f.id}); r.Err != nil {
		t.Fatal(r.Err)
	}
	old.queue = append(old.queue, held...)
	c.settle()
	if *reply == nil || (*reply).Err != nil {
		t.Fatalf("reply %v", *reply)
	}
	if got := old.get("a"); got != "1" {
		t.Errorf("a = %q", got)
	}
	c.checkEqual()
}
