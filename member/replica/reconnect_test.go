package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// reconnect ends all frame loss, and reports a new connection to the member.
func (m *member) reconnect(ev PeerConnectedEvent) {
	m.c.deliver = nil
	m.queue = append(m.queue, ev)
	m.c.settle()
}

// A connection to the leader breaks, and loses either the requests or their responses. After the reconnection, every
// kind of request completes and takes effect once.
func TestRequestsAreResentAfterReconnection(t *testing.T) {
	for name, copies := range map[string]int{"requests lost": 0, "responses lost": 1} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, nil)
			l, f := c.leader(), c.follower()
			grant(c, l, 7, 60)
			c.tick(5)
			term := l.r.Core.term
			c.deliver = func(from, to raft.NodeID, _ transport.Frame) int {
				switch f.id {
				case from:
					return copies
				case to:
					return 0
				}
				return 1
			}
			replies := map[string]**Reply{
				"put":          f.begin(write(&mvcc.PutRequest{Key: []byte("a")})),
				"keep-alive":   f.begin(&Request{Kind: KeepAlive, Lease: 7}),
				"time to live": f.begin(&Request{Kind: TimeToLive, Lease: 7}),
				"read":         f.begin(&Request{Kind: Read}),
				"add member":   f.begin(changeMember(MemberChange{Op: AddMember, ID: c.join().id, URLs: []string{"http://new"}})),
			}
			f.reconnect(PeerConnectedEvent{Peer: l.id})
			c.tick(2)
			for kind, reply := range replies {
				if *reply == nil || (*reply).Err != nil {
					t.Errorf("%s: reply %+v", kind, *reply)
				}
			}
			if got := l.r.Apply.State().Revision(); got != 2 || l.r.Core.term != term {
				t.Errorf("revision %d in term %d, want 2 in term %d", got, l.r.Core.term, term)
			}
			c.checkEqual()
		})
	}
}

// The leader refuses one copy of a membership change, and later accepts the other copy. The client must not be told
// that the change had no effect.
func TestRefusalOfResentChangeIsAmbiguous(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f, joiner := c.leader(), c.follower(), c.join()
	var delayed []Event
	c.deliver = func(from, _ raft.NodeID, frame transport.Frame) int {
		if frame.Kind == transport.KindForward {
			delayed = append(delayed, c.decode(from, frame))
			return 0
		}
		return 1
	}
	reply := f.begin(changeMember(MemberChange{Op: RemoveMember, ID: joiner.id}))
	f.reconnect(PeerConnectedEvent{Peer: l.id})
	if r := l.ask(changeMember(MemberChange{Op: AddMember, ID: joiner.id, URLs: []string{"http://new"}})); r.Err != nil {
		t.Fatal(r.Err)
	}
	l.queue = append(l.queue, delayed...)
	c.tick(5)
	if members := l.r.Core.Status().Config.Config.Members; len(members) != 3 {
		t.Fatalf("the delayed removal left %d members", len(members))
	}
	if *reply == nil || (*reply).Err != ErrTimeout {
		t.Errorf("reply %+v, want a timeout", *reply)
	}
}

// A follower that resumes after a pause finds many reports of new connections. Each request is queued for resending
// once, and is resent again if the connection breaks after that resend.
func TestResendsAreBounded(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	c.holdForwards()
	var replies [4]**Reply
	for i := range replies {
		replies[i] = f.begin(write(&mvcc.PutRequest{Key: []byte("k")}))
	}
	resume := f.stall(ToCore)
	var out Output
	for range 50 {
		f.r.Core.Step(PeerConnectedEvent{Peer: l.id}, &out)
	}
	f.queue = append(f.queue, out.Events...)
	c.settle()
	if q := QueuedIn(f.held); q.Refused != len(replies) {
		t.Errorf("%d resends of %d requests are queued", q.Refused, len(replies))
	}
	resume()
	c.tick(2) // the network loses these resends too
	f.reconnect(PeerConnectedEvent{Peer: l.id})
	c.tick(2)
	for i, r := range replies {
		if *r == nil || (*r).Err != nil {
			t.Errorf("request %d: %+v", i, *r)
		}
	}
}
