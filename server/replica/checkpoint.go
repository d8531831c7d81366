package replica

import (
	"math"

	"github.com/holdfast-db/holdfast/server/state"
)

// Lease checkpoints preserve a lease's remaining TTL across leader changes (etcd's LeaseCheckpoint
// feature). The leader periodically replicates the remaining TTL of each long lease, and the next
// leader counts from that value instead of the full TTL. Without checkpoints, a lease never expires if
// the leader changes more often than once per TTL.
//
// A renewed lease must not expire because of an earlier checkpoint. If a lease has a checkpoint,
// applied or in flight, a keep-alive is therefore complete only after a command in the log has cleared
// the checkpoint. A Reply with GrantedTTL = 0 asks the caller to propose that command. The state
// machine ignores a checkpoint that was computed before the lease was granted or its checkpoint was
// last cleared (LeaseCheckpointRequest.AsOf).

// checkpointsPerTick is the number of leases that the leader examines per tick to see if they need a checkpoint.
const checkpointsPerTick = 100

// checkpoints is the leader's position in its periodic scan of all leases, which finds the leases whose remaining TTL
// should be written to the log.
type checkpoints struct {
	next uint64 // tick at which the scan starts or resumes
	from int64  // lease ID at which the scan resumes
}

func (c *checkpoints) wait(now, ticks uint64) {
	*c = checkpoints{next: now + ticks, from: math.MinInt64}
}

// checkpointLeases examines the next few leases in the leader's periodic scan, if the scan is due. It proposes a
// command that records the remaining TTL (a checkpoint) of those that need one.
func (a *Apply) checkpointLeases(out *Output) {
	every := uint64(a.cfg.CheckpointTicks)
	if every == 0 || a.lessor.term == 0 || a.now < a.checkpoints.next {
		return
	}
	var list []state.LeaseCheckpoint
	looked, over := 0, true
	a.state.AscendLeasesFrom(a.checkpoints.from, func(l state.Lease) bool {
		if looked == checkpointsPerTick {
			a.checkpoints.from, over = l.ID, false
			return false
		}
		looked++
		if remaining := a.checkpointTTL(l); remaining > 0 {
			list = append(list, state.LeaseCheckpoint{ID: l.ID, Remaining: remaining})
			a.lessor.setCheckpointed(l.ID, true)
		}
		return true
	})
	if over {
		a.checkpoints.wait(a.now, every)
	}
	if len(list) > 0 {
		body := state.AppendBody(nil, &state.LeaseCheckpointRequest{AsOf: a.state.AppliedIndex(), Checkpoints: list})
		command := state.Encoded{Term: uint64(a.lessor.term), Body: body}
		out.Events = append(out.Events, proposeEvent{Term: a.lessor.term, Commands: []state.Encoded{command}})
	}
}

// checkpointTTL returns the remaining TTL to record for l, in seconds. It returns 0 if no checkpoint is
// needed, because the lease expires before the next scan or its recorded TTL wouldn't decrease.
func (a *Apply) checkpointTTL(l state.Lease) int64 {
	perSecond := a.leaseTicks(1) - uint64(a.cfg.LateTicks)
	ticks, ok := a.lessor.remaining(l.ID, a.now)
	if !ok || ticks <= uint64(a.cfg.CheckpointTicks) {
		return 0
	}
	seconds := int64((ticks + perSecond - 1) / perSecond)
	if seconds >= l.RemainingTTL() {
		return 0
	}
	return seconds
}
