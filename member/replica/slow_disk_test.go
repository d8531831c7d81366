package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// leadersOnSlowDisks lets each member's log run once in so many ticks, the leader's first in the
// list, and counts the changes of leader under a steady load.
func leadersOnSlowDisks(t *testing.T, periods ...int) (changes int) {
	c := newCluster(t, len(periods), nil)
	first := c.leader()
	term := first.r.Core.term
	c.tick(200)
	for tick := range 600 {
		for k, period := range periods {
			m := c.nodes[(int(first.id)-1+k)%len(periods)]
			held := m.held
			m.held, m.still = nil, func(ev Event) bool { return PersistOf(ev) != nil }
			if (tick+11*k)%period != 0 {
				m.held = held
				continue
			}
			for _, ev := range held {
				m.step(ev)
			}
		}
		first.begin(write(&mvcc.PutRequest{Key: fmt.Append(nil, tick)}))
		c.tick(1)
	}
	if got := first.r.Apply.state.View().Revision(); got < 400 {
		t.Errorf("revision %d after 600 puts", got)
	}
	return int(first.r.Core.term - term)
}

// A hand-over costs an election, so a leader hands over only if the others commit much faster.
func TestEquallySlowDisksKeepTheLeader(t *testing.T) {
	for _, tt := range []struct {
		periods []int
		changes int
	}{
		{[]int{30, 30, 30}, 0},
		{[]int{30, 1, 30}, 0},
		{[]int{30, 1, 1}, 1},
	} {
		if got := leadersOnSlowDisks(t, tt.periods...); got != tt.changes {
			t.Errorf("writes of %v ticks: %d changes of leader, want %d", tt.periods, got, tt.changes)
		}
	}
}
