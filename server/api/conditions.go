package api

import "github.com/holdfast-db/holdfast/server/internal/condition"

// The errors of the conditions that etcd doesn't have.
var (
	errDiskStalled = condition.Stranded.Err()
	errDiverged    = condition.Diverged.Err()
	errMemoryFull  = condition.MemoryFull.Err()
	errDraining    = condition.Draining.Err()
)

// conditions returns the member's conditions as far as a Head shows them. The services read the conditions from the
// Head, because every Backend has one.
func (h *Head) conditions() condition.Set {
	return condition.If(!h.HasLeader, condition.NoLeader) |
		condition.If(h.Learner, condition.Learner) |
		condition.If(h.Corrupt, condition.CorruptAlarm) |
		condition.If(h.NoSpace, condition.NoSpaceAlarm) |
		condition.If(h.memoryFull(h.Bytes), condition.MemoryFull)
}
