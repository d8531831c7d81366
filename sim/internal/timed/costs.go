package timed

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// The costs are assumptions, not measurements. They describe a slow machine, so that a saturated virtual second takes
// little real time. Names that end in KiB are costs per KiB.
const (
	stepCost    = 5 * time.Microsecond // of any actor
	eventCost   = time.Microsecond
	requestCost = 2 * time.Microsecond // in the core
	frameKiB    = time.Microsecond     // in the core, to encode or decode

	commandCost   = 8 * time.Microsecond
	changeCost    = 5 * time.Microsecond
	writtenKiB    = 4 * time.Microsecond
	examinedCost  = 250 * time.Nanosecond // per unit of state.State.Work, and per key of a transaction's range
	compactedCost = time.Microsecond      // per unit of a compaction's budget
	readCost      = 8 * time.Microsecond  // per response to a read or a renewal

	watchResponseCost = 2 * time.Microsecond
	watchEventCost    = time.Microsecond

	jobStepCost = time.Millisecond
	diskKiB     = 12 * time.Microsecond // read or written
	peerKiB     = 24 * time.Microsecond // on one direction of a link between members
	clientKiB   = 4 * time.Microsecond  // on a watch stream

	clientRoundTrip = 200 * time.Microsecond
)

func perKiB(cost time.Duration, bytes int64) time.Duration { return cost * time.Duration(bytes) / 1024 }

// counted returns the cost of all work that a state has counted.
func counted(s *state.State) time.Duration {
	store := s.Store()
	return time.Duration(s.Work())*examinedCost + time.Duration(store.Changes())*changeCost + perKiB(writtenKiB, store.Written())
}

// commandsIn counts the commands that an event asks to apply.
func commandsIn(ev replica.Event) (n time.Duration) {
	for _, e := range replica.EntriesOf(ev) {
		for batch := state.OpenBatch(e.Data); batch.Next(); {
			n++
		}
	}
	return n
}

// rangesCost returns the cost of the ranges in a transaction. State.Work omits that work, because only the member that
// responds does it.
func rangesCost(r *state.Result) (cost time.Duration) {
	if r == nil || r.Txn == nil {
		return 0
	}
	for _, op := range r.Txn.Ops {
		if op.Range != nil {
			cost += time.Duration(op.Range.Count) * examinedCost
		}
	}
	return cost
}

// watchCost returns the cost of a stream's responses. Watchers of one range share their events, which count once.
func watchCost(responses []mvcc.WatchResponse) (cost time.Duration) {
	var shared *mvcc.Event
	for i := range responses {
		cost += watchResponseCost
		if events := responses[i].Events; len(events) > 0 && events[0] != shared {
			shared, cost = events[0], cost+time.Duration(len(events))*watchEventCost
		}
	}
	return cost
}

func (m *Member) diskCost(op disk.Op) time.Duration {
	syncs := op.Kind == disk.OpSync || op.Kind == disk.OpSyncDir
	custom := m.Sync != nil && !m.c.step.job
	switch {
	case op.Kind == disk.OpWrite && custom:
		m.unsynced[op.Name] += op.Size
	case syncs && custom:
		bytes := m.unsynced[op.Name]
		delete(m.unsynced, op.Name)
		return m.Sync(m.c.Now, bytes)
	case op.Kind == disk.OpRead || op.Kind == disk.OpWrite:
		return perKiB(diskKiB, op.Size)
	case syncs:
		return m.c.options.Sync
	}
	return 0
}

// pipe is a resource that does its work in order.
type pipe struct {
	free time.Duration // when the queued work will be done
	used time.Duration
}

// pass queues work that takes the given time, and returns the time until its end.
func (p *pipe) pass(now, takes time.Duration) time.Duration {
	p.free, p.used = max(p.free, now)+takes, p.used+takes
	return p.free - now
}

// worked returns for how long the pipe has been busy so far.
func (p *pipe) worked(now time.Duration) time.Duration { return p.used - max(0, p.free-now) }
