package replica

import (
	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/internal/snapshotpolicy"
	"github.com/holdfast-db/holdfast/raft"
)

// This file is the core's side of its exchange with the apply actor. apply_actor.go has the other side.

// deliver sends committed entries to the apply actor.
func (c *Core) deliver(entries []raft.Entry, out *Output) {
	c.delivered = entries[len(entries)-1].Index
	bytes := applyBytes(entries)
	c.applyCredit -= bytes
	c.admission.Delivered()
	out.Events = append(out.Events, applyEvent{
		Entries: entries, Bytes: bytes, Shared: c.soleAmong(entries), CommittedAt: c.committedAt(c.delivered),
	})
}

// restore asks the apply actor to replace its state with a snapshot that Raft has installed.
func (c *Core) restore(meta raft.SnapshotMeta, out *Output) {
	c.applied = meta.Last.Index
	c.delivered = c.applied
	out.Events = append(out.Events, restoreEvent{Meta: meta})
	out.order(c.snapshots.Restored(meta))
}

// noteApplied records the apply actor's progress: the applied index, the requests that have completed, and how many
// more bytes of entries the apply actor can accept.
func (c *Core) noteApplied(ev AppliedEvent, out *Output) {
	c.applyCredit += ev.Bytes
	c.applied = max(c.applied, ev.Index)
	for seq := c.pendingFrom; seq < ev.PendingFrom && len(c.writes.refusedSeq) > 0; seq++ {
		delete(c.writes.refusedSeq, seq)
	}
	c.pendingFrom = max(c.pendingFrom, ev.PendingFrom) // the event may precede Core.renumber
	c.revoking.Applied(ev.Index)
	c.callers.applied(ev.auth, ev.Index)
	c.admission.Applied(admission.Progress{Applied: ev.Index, PendingFrom: ev.PendingFrom, Applying: c.applying(), Work: ev.cost})
	if ev.completed != nil {
		for _, r := range *ev.completed {
			c.admission.Completed(&r.turn)
		}
	}
	c.reads.answered = ev.Answered
	c.watched = ev.Watched
	c.node.Applied(ev.Index)
	measured := snapshotpolicy.State{Bytes: ev.stateBytes, Changes: ev.changes, Work: ev.work, Bulk: ev.bulk, ManyChanges: ev.ManyChanges}
	out.order(c.snapshots.Applied(ev.Index, measured))
}

// applying reports whether the apply actor has entries that it has yet to report as applied.
func (c *Core) applying() bool { return c.applyCredit < c.cfg.ApplyBytesMax }

// applyStepBytes keeps the steps of the apply actor short: about 1,500 small puts.
const applyStepBytes = 128 << 10

// applyChunk returns how many bytes of committed entries may go to the apply actor now. A chunk is a quarter of the limit,
// so that the log actor can read the next chunk from disk while the apply actor applies the previous chunk.
//
// The apply actor takes its whole queue in one step, and only then responds and reports. The queue therefore stays short
// while writes wait for space in the window, and on a leader that has caught up, whose renewals share that queue.
func (c *Core) applyChunk() int {
	chunk := min(c.applyCredit, c.cfg.ApplyBytesMax/4+1)
	if c.admission.Waiting() > 0 || c.role == raft.Leader && c.applied >= c.callers.from {
		return min(chunk, applyStepBytes-(c.cfg.ApplyBytesMax-c.applyCredit))
	}
	return chunk
}

// entryOverheadBytes is added to each entry's payload size, so that empty entries also count toward the limit on
// bytes queued for the apply actor (Config.ApplyBytesMax).
const entryOverheadBytes = 64

func applyBytes(entries []raft.Entry) int {
	n := 0
	for i := range entries {
		n += len(entries[i].Data) + entryOverheadBytes
	}
	return n
}

// queueInternal queues the apply actor's lease expirations and checkpoints for proposal. It drops them all if this
// member no longer leads in the term in which they were issued. It also drops an expiration that unapplied log
// entries have made obsolete (see expiry.Revocations).
func (c *Core) queueInternal(ev proposeEvent) {
	if c.node.Role() == raft.Leader && c.node.Term() == ev.Term {
		for _, command := range ev.Commands {
			if !c.revoking.Obsolete(command, c.applied) {
				c.writes.internal = append(c.writes.internal, command)
			}
		}
	}
}

// retryLease queues a KeepAlive or TimeToLive request again, for the next leader. The apply actor returned the
// request because this member lost leadership before it could be served.
func (c *Core) retryLease(ev askAgainEvent) {
	ev.Request.deadline = c.now + ev.Left
	c.reads.waiting = append(c.reads.waiting, ev.Request)
}
