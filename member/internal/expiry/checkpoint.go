package expiry

import (
	"math"

	"github.com/holdfast-db/holdfast/member/state"
)

// Lease checkpoints preserve a lease's remaining TTL across leader changes (etcd's LeaseCheckpoint
// feature). The leader periodically replicates the remaining TTL of each long lease, and the next
// leader counts from that value instead of the full TTL. Without checkpoints, a lease never expires if
// the leader changes more often than once per TTL.
//
// A renewed lease must not expire because of an earlier checkpoint. If a lease has a checkpoint,
// applied or in flight, a keep-alive is therefore complete only after a command in the log has cleared
// the checkpoint. The result of Lessor.Renew asks the caller to propose that command. The state
// machine ignores a checkpoint that was computed before the lease was granted or its checkpoint was
// last cleared (LeaseCheckpointRequest.AsOf).

// CheckpointsPerTick is the number of leases that the leader examines per tick to see if they need a checkpoint.
const CheckpointsPerTick = 100

// checkpoints is the leader's position in its periodic scan of all leases, which finds the leases whose remaining TTL
// should be written to the log.
type checkpoints struct {
	next uint64 // tick at which the scan starts or resumes
	from int64  // lease ID at which the scan resumes
}

func (c *checkpoints) wait(now, ticks uint64) {
	*c = checkpoints{next: now + ticks, from: math.MinInt64}
}

// Checkpoint examines the next few leases in the leader's periodic scan, if the scan is due. It returns the checkpoints
// that the leader must propose. Checkpoint is called after each Tick.
func (l *Lessor) Checkpoint(leases Leases) []state.LeaseCheckpoint {
	if l.cfg.CheckpointTicks == 0 || l.term == 0 || l.now < l.checkpoints.next {
		return nil
	}
	var list []state.LeaseCheckpoint
	looked, over := 0, true
	leases.AscendLeasesFrom(l.checkpoints.from, func(lease state.Lease) bool {
		if looked == CheckpointsPerTick {
			l.checkpoints.from = lease.ID
			over = false
			return false
		}
		looked++
		if remaining := l.checkpointTTL(lease); remaining > 0 {
			list = append(list, state.LeaseCheckpoint{ID: lease.ID, Remaining: remaining})
			l.deadlines.setCheckpointed(lease.ID, true)
		}
		return true
	})
	if over {
		l.checkpoints.wait(l.now, l.cfg.CheckpointTicks)
	}
	return list
}

// checkpointTTL returns the remaining TTL to record for a lease, in seconds. It returns 0 if no checkpoint is
// needed, because the lease expires before the next scan or its recorded TTL wouldn't decrease.
func (l *Lessor) checkpointTTL(lease state.Lease) int64 {
	perSecond := l.cfg.ticksPerSecond()
	ticks, ok := l.Remaining(lease.ID)
	if !ok || ticks <= l.cfg.CheckpointTicks {
		return 0
	}
	seconds := int64((ticks + perSecond - 1) / perSecond)
	if seconds >= lease.RemainingTTL() {
		return 0
	}
	return seconds
}
