package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// TestFollowersClientWaitsForNoTick: the leader tells a member at once that its client's command is
// committed, also if no client has waited there before.
func TestFollowersClientWaitsForNoTick(t *testing.T) {
	c := newCluster(t, 3, nil)
	f := c.follower()
	for range 3 {
		c.tick(2)
		reply := f.begin(write(&mvcc.PutRequest{Key: []byte("a"), Value: []byte("1")}))
		if *reply == nil || (*reply).Err != nil {
			t.Fatalf("reply %v without a tick", *reply)
		}
	}
}

// TestFollowersReaderWaitsForNoTick: who reads from a follower without asking the leader sees the next writes as soon as
// they are committed.
func TestFollowersReaderWaitsForNoTick(t *testing.T) {
	c := newCluster(t, 3, nil)
	f, l := c.follower(), c.leader()
	read := func() (revision int64) {
		f.step(ReadLocalEvent{Request: &Request{Kind: Read, Done: func(r Reply) { revision = r.View.KV.Revision() }}})
		return revision
	}
	read()
	for range 3 {
		l.mustPut("a", "1")
		c.tick(1)
		l.mustPut("a", "2")
		if got, want := read(), l.r.Apply.state.Revision(); got != want {
			t.Errorf("the follower is at revision %d, the leader at %d", got, want)
		}
	}
}
