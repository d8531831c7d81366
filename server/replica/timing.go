package replica

import (
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/raft"
)

// Timing records the progress of a [Request], for diagnosis. A driver may read it while the request is pending. Times are
// those of Config.Clock, and are 0 until the request gets that far.
type Timing struct {
	// Admitted is when a Write got its turn.
	Admitted atomic.Int64
	// Agreed is when this member learned that a quorum had confirmed a Read, or committed a Write. For a Write, it is
	// set only when the Write is applied.
	Agreed atomic.Int64
	// Cost is the nominal time of an applied Write, in nanoseconds (see state.State.Cost).
	Cost atomic.Int64
}

// batchTime reads the clock once for a batch of events.
func (c *Core) batchTime() int64 {
	if c.clockRead == 0 {
		c.clockRead = c.clock()
	}
	return c.clockRead
}

// windowTime is batchTime in the unit of package window.
func (c *Core) windowTime() time.Duration { return time.Duration(c.batchTime()) * time.Microsecond }

// committedAt returns when this member learned that an unapplied entry was committed, or 0 if no request is pending.
func (c *Core) committedAt(index raft.Index) int64 {
	if c.pendingFrom > c.origin.Seq {
		return 0
	}
	for _, e := range c.lag.unapplied {
		if e.last >= index {
			return c.batchTime() - int64(c.now-e.tick)*c.cfg.TickMicros
		}
	}
	return c.batchTime()
}
