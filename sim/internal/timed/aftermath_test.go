package timed

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
)

// These tests check that a past event doesn't let a busy client build a long queue.

func (r *run) addBystanders() {
	for _, m := range r.Members {
		r.bystanders = append(r.bystanders, newBystander(m, 100*ms, 5))
	}
	r.Run(300 * ms)
}

// expectShortQueue observes the bystanders' puts for two seconds.
func (r *run) expectShortQueue(bound time.Duration) {
	r.observe(2 * time.Second)
	for member, p90 := range r.takeP90() {
		if p90[columnPut] > bound {
			r.t.Errorf("the puts at member %d have a p90 of %v, and the bound is %v", member, p90[columnPut], bound)
		}
	}
}

// The watchers make the busy client's puts much slower than their cost says.
func TestOneLongCommandLeavesNoQueue(t *testing.T) {
	r := newRun(t, row{}, atLeader)
	r.load("old", 30_000)
	from, end := span("small")
	for range 100 {
		r.byRole[0].OpenStream(func(*mvcc.WatchResponse) {}).Watch(mvcc.WatchRequest{Key: from, End: end, ID: mvcc.AutoWatchID})
	}
	r.addBystanders()
	smallPuts(20_000)(r)()
	r.Run(time.Second)
	r.byRole[1].Dial().Send(deletion("old"), func(replica.Reply) {})
	r.Run(500 * ms)
	r.expectShortQueue(100 * ms)
}

func TestElectionsLeaveNoQueue(t *testing.T) {
	r := newRun(t, row{}, atAll)
	r.load("keys", comparedKeys)
	for _, m := range r.Members {
		m.Slowness = 24
	}
	r.addBystanders()
	r.repeat(330, command{comparisons: 1}.request(0))()
	r.Run(time.Second)
	for range 2 {
		leader := r.Members[slices.IndexFunc(r.Members, func(m *Member) bool { return m.Core.Raft().Role() == raft.Leader })]
		leader.Disconnect()
		r.After(2*time.Second, leader.Connect)
		r.Run(8 * time.Second)
	}
	r.Run(5 * time.Second) // the former leader catches up in a ninth of the time
	r.expectShortQueue(200 * ms)
}
