package replica

import (
	"sync/atomic"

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

// committedAt returns when this member learned that an unapplied entry was committed, or 0 if no request is pending.
func (c *Core) committedAt(index raft.Index) int64 {
	if c.pendingFrom > c.origin.Seq {
		return 0
	}
	return c.clock.batchMicros() - int64(c.admission.CommitAge(index))*c.cfg.TickMicros
}
