package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// A change that arrives once more, long after it was made, has no effect: neither under
// the leader that made it nor under a later one.
func TestRepeatedMemberChange(t *testing.T) {
	c := newCluster(t, 3, nil)
	asked := []transport.Frame{}
	c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
		if f.Kind == transport.KindForward {
			asked = append(asked, transport.Frame{Kind: f.Kind, Payload: append([]byte(nil), f.Payload...)})
		}
		return 1
	}
	via, joiner := c.follower(), c.join()
	for _, change := range []MemberChange{
		{Op: AddMember, ID: joiner.id, URLs: []string{"http://new"}, Learner: true, LearnersMax: 1},
		{Op: UpdateMember, ID: via.id, URLs: []string{"http://second"}},
		{Op: UpdateMember, ID: via.id, URLs: []string{"http://third"}},
		{Op: RemoveMember, ID: joiner.id},
	} {
		if r := via.ask(changeMember(change)); r.Err != nil {
			t.Fatalf("%+v: %v", change, r.Err)
		}
	}
	if len(asked) != 4 {
		t.Fatalf("%d frames with requests", len(asked))
	}
	for range 2 {
		leader := c.leader()
		for _, f := range asked {
			leader.queue = append(leader.queue, c.decode(via.id, f))
			c.tick(3)
			config := leader.r.Core.node.Status().Config.Config
			if m, _ := config.Find(via.id); len(config.Members) != 3 || m.Address != "http://third" {
				t.Errorf("after an old request came once more: %+v", config)
			}
		}
		to := via
		if leader == via {
			to = c.follower()
		}
		if r := leader.ask(&Request{Kind: TransferLeader, Member: to.id}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
}
