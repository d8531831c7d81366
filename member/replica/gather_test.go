package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// A leader whose entries were dropped while it was cut off counts afresh when it leads again: a single client's
// commands don't wait for others.
func TestLostEntriesAreNotCounted(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	l.mustPut("k", "0")
	c.cutOff(l)
	for i := range 1000 {
		l.begin(write(&mvcc.PutRequest{Key: []byte("x"), Value: []byte(fmt.Sprint(i))}))
	}
	c.tick(40)
	c.deliver = nil
	c.tick(10)
	for range 50 {
		if c.leader() == l {
			break
		}
		c.leader().begin(&Request{Kind: TransferLeader, Member: l.id})
		c.tick(5)
	}
	if c.leader() != l {
		t.Fatal("not leading again")
	}
	c.tick(100) // the clients of the lost commands have their answers
	waits := 0
	l.alter = func(ev Event) Event {
		if _, waited := ev.(gatheredEvent); waited {
			waits++
		}
		return ev
	}
	for i := range 300 {
		l.mustPut("k", fmt.Sprint(i))
	}
	if waits > 0 {
		t.Errorf("%d of 300 puts waited", waits)
	}
}
