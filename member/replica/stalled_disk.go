package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// A member whose WAL write hangs keeps serving its clients from memory (raft/ext_stalled_disk.go). If it can't catch up
// without its disk, its clients' requests could only time out, with an unknown outcome. The member is then stranded: it
// rejects new requests before they have any effect, so that clients can use another member. A follower still
// forwards renewals.

// checkStall tells Raft whether the write in flight has taken half an election timeout, and notes since when this member
// has needed that write to catch up. It is called at every tick, and when a write completes.
func (c *Core) checkStall() {
	c.node.SetStalled(c.log.writing && c.now-c.log.since >= uint64(max(c.cfg.ElectionTicks/2, 1)))
	switch {
	case !c.node.NeedsDisk():
		c.log.neededSince = 0
	case c.log.neededSince == 0:
		c.log.neededSince = c.now
	}
}

// strandedEvent (core → apply) fails the reads that wait for entries, which a stranded member won't apply.
type strandedEvent struct{}

func (strandedEvent) actor() ActorID { return ToApply }

// failStrandedReads fails the pending reads, and the writes that wait for a turn, once this member is stranded, rather
// than at their deadlines. It is called at every tick.
func (c *Core) failStrandedReads(out *Output) {
	was := c.log.stranded
	if c.log.stranded = c.Stranded(); was || !c.log.stranded {
		return
	}
	c.reads.requeue()
	c.reads.waiting = slices.DeleteFunc(c.reads.waiting, func(r *Request) bool {
		switch {
		case r.forwardedBy != 0:
			c.refuse(r.id, replyLeaderChanged)
		case c.forwardsWhileStranded(r):
			return false
		default:
			r.Done(Reply{Err: ErrDiskStalled})
		}
		return true
	})
	c.admission.FailAll(ErrDiskStalled)
	c.takeDecisions()
	out.Events = append(out.Events, strandedEvent{})
}

// forwardsWhileStranded reports whether a request needs nothing from this member's disk or state. The leader confirms
// and answers a renewal. With a lease checkpoint, the client also waits for a write, which this member rejects.
func (c *Core) forwardsWhileStranded(r *Request) bool {
	return r.Kind == KeepAlive && c.leader != 0 && c.role != raft.Leader
}

// Stranded reports whether this member rejects requests with [ErrDiskStalled], because it has needed the same WAL write
// for an election timeout. A disk that is merely slow completes its writes sooner. The driver should end the watches of
// a stranded member, which would receive no further events. Only the core's goroutine may call Stranded.
func (c *Core) Stranded() bool {
	return c.log.neededSince != 0 && c.now-c.log.neededSince >= uint64(c.cfg.ElectionTicks)
}
