package world

import (
	"github.com/holdfast-db/holdfast/sim/consensus"
	"github.com/holdfast-db/holdfast/sim/internal/capacity"
)

// limitCapacity applies the settings "bandwidth" and "cpu" to a new process.
func (p *process) limitCapacity() {
	w := p.w
	p.capacity = capacity.NewMachine(w.script.Limits, capacity.Process{
		Now: func() int64 { return w.now },
		After: func(delay int64, run func()) {
			w.after(delay, func() {
				if p.alive() {
					run()
				}
			})
		},
		WhenRunning: p.whenRunning,
		Dropped: func() {
			w.count[capacity.CountDropped]++
			w.tracef(p.number(), "is overloaded, and drops a message or a request")
		},
		ClientTimeout: w.plan.timeout,
	})
}

// liftCapacityLimits ends the settings "bandwidth" and "cpu", for which the time limits of the closing phase don't allow.
func (w *World) liftCapacityLimits() {
	w.script.Limits = capacity.Limits{}
	for _, m := range w.members {
		m.capacity = nil
	}
}

// sizeOf returns the size that a message or a record states, or else the estimate.
func (p *process) sizeOf(v any, estimate int64) int64 {
	sizer, ok := v.(consensus.Sizer)
	if !ok {
		return min(estimate, capacity.SizeMax)
	}
	size := sizer.SimulatedSize()
	if size < 0 || size > capacity.SizeMax {
		p.w.fail(CheckInterface, p.member, "Member %d passed a value of type %T whose SimulatedSize is %d. Return 0 to %d bytes.", p.id, v, size, capacity.SizeMax)
		return 0
	}
	return int64(size)
}

func (w *World) responseBytes(r *request) int64 {
	if !r.isRead() || r.version == 0 {
		return 0
	}
	return int64(len(r.key) + len(w.log.valueOf(r.version)))
}
