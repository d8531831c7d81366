package sim

import (
	"github.com/holdfast-db/holdfast/server/replica"
)

// checkIdle is V5: when clients have had their answers, no member holds a
// request any more. A request that is left would be held for ever, and the next
// million of them would exhaust the member.
func (w *World) checkIdle() {
	for _, n := range w.nodes {
		if _, listed := w.oracle.config.Find(n.id); n.waiting() && (!listed || n.outForGood()) || n.predatesForce() {
			n.kill() // a process that can't join keeps asking its peers, as a client would
		}
	}
	// Requests whose client gave up end with their deadline.
	ticks := int64(2*w.plan.Replica.RequestTimeoutTicks + 4*w.plan.Raft.ElectionTicks)
	w.runUntil(w.now+ticks*w.plan.Raft.TickMicros*(1_000_000+w.plan.DriftPPM)/1_000_000, nil)
	for _, n := range w.survivors() {
		if !n.up {
			continue // a power loss that was left armed
		}
		got, want := n.rep.Waiting(), replica.Waiting{}
		for _, s := range w.load.streams {
			if s.node == n {
				want.Streams, want.Sinks = want.Streams+1, want.Sinks+1
			}
		}
		if got != want {
			w.fail(Stuck, "V5 no request waits at the end", uint8(n.id), "n%d holds %+v, its clients have open %+v", n.id, got, want)
		}
	}
}
