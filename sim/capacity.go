package sim

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/sim/internal/capacity"
)

// limitCapacity applies the settings "bandwidth" and "cpu" to a new process.
func (n *Node) limitCapacity() {
	w := n.w
	if w.plan.stated == nil || w.net.unlimited {
		return
	}
	n.capacity = capacity.NewMachine(w.plan.stated.limits, capacity.Process{
		Now:           func() int64 { return w.now },
		After:         func(delay int64, run func()) { n.later(delay, eventFrame, run) },
		WhenRunning:   n.whenRunning,
		Dropped:       func() { w.count.add(capacity.CountDropped) },
		ClientTimeout: w.plan.Load.Timeout,
	})
}

// whenRunning calls run at once, or at the end of the process's pause.
func (n *Node) whenRunning(run func()) {
	if n.pausedUntil > n.w.now {
		n.parked = append(n.parked, func() { n.whenRunning(run) })
		return
	}
	run()
}

// liftCapacityLimits ends the settings "bandwidth" and "cpu", for which the time limits of the closing checks don't allow.
func (w *World) liftCapacityLimits() {
	w.net.unlimited = true
	for _, n := range w.nodes {
		n.capacity = nil
	}
}

// reach passes a request through the member's network interface and CPU.
func (c *client) reach(o *op) {
	if m := o.node.capacity; m != nil && o.node.reachable() {
		m.Request(o.requestBytes(), func() { c.arrive(o) })
		return
	}
	c.arrive(o)
}

func (o *op) requestBytes() int64 {
	switch {
	case o.write():
		return int64(len(state.AppendBody(nil, o.body)))
	case o.query != nil:
		return int64(len(o.query.Key) + len(o.query.End))
	}
	return 0
}

func (o *op) responseBytes() (size int64) {
	if o.read != nil {
		for _, kv := range o.read.KVs {
			size += int64(len(kv.Key) + len(kv.Value))
		}
	}
	return size
}

// sendChunk passes a snapshot's next chunk through the sender's CPU and network interface. The chunk occupies the
// receiver too, but the stream doesn't wait for the receiver, which may crash meanwhile.
func (s *outgoing) sendChunk() {
	size := min(int64(s.from.w.net.knobs.ChunkBytes), s.reader.Size()-s.offset)
	queued := s.from.capacity.Send(size, func() {
		s.to.capacity.Receive(size, func() {})
		s.chunk()
	})
	if !queued {
		s.end(false)
	}
}
