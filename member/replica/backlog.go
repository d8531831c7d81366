package replica

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// A leader appends at most Config.UncommittedBytesMax bytes beyond the entries that are committed and
// durable. Further commands wait in the write queue (the backlog), so that a burst of large values
// neither fails nor is copied into entries all at once.

// The size limits of the backlog (the commands that wait on the leader to be proposed) are multiples of
// Config.UncommittedBytesMax: backlogFactor for commands from the leader's own clients, and foreignBacklogFactor for
// commands that followers have forwarded. A follower keeps a refused command and resends it later.
const (
	backlogFactor        = 3
	foreignBacklogFactor = 2
)

// queueForeign queues a command that a follower has forwarded, or refuses it if the backlog is full.
func (c *Core) queueForeign(e state.Encoded) {
	w := &c.writes
	if w.foreignBytes >= foreignBacklogFactor*c.cfg.UncommittedBytesMax {
		c.refuse(e.ID, replyTooMany)
		return
	}
	w.foreign, w.foreignBytes = append(w.foreign, e), w.foreignBytes+encodedBytes(e)
}

// proposed removes the commands that have just been proposed from the queue: w.own[:own], w.foreign[:foreign] and all
// of w.internal.
func (w *writeQueue) proposed(own, foreign int) {
	for _, e := range w.foreign[:foreign] {
		w.foreignBytes -= encodedBytes(e)
	}
	w.own, w.foreign, w.internal = dropFirst(w.own, own), dropFirst(w.foreign, foreign), nil
}

// fitting returns how many commands to propose from w.own (this member's clients) and from w.foreign (followers),
// given the space in the log, in bytes. Each queue gets half of the space, plus whatever the other leaves unused. A
// queue may exceed its share by one command, possibly at the other's expense.
func (w *writeQueue) fitting(room int) (own, foreign int) {
	_, foreignBytes := prefixReaching(w.foreign, room/2, encodedBytes)
	own, ownBytes := prefixReaching(w.own, max(room-foreignBytes, 1), requestBytes)
	foreign, _ = prefixReaching(w.foreign, max(room-ownBytes, room/2, 1), encodedBytes)
	return own, foreign
}

// prefixReaching returns the length and total size of the shortest prefix of list whose size is at least limit, or of
// the whole list if there is no such prefix.
func prefixReaching[T any](list []T, limit int, size func(T) int) (n, bytes int) {
	for ; n < len(list) && bytes < limit; n++ {
		bytes += size(list[n])
	}
	return n, bytes
}

// commandOverheadBytes is added to each command's size to account for its request ID and length fields in an entry.
const commandOverheadBytes = 64

func requestBytes(r *Request) int { return len(r.Body) + len(r.Caller.Name) + commandOverheadBytes }

func encodedBytes(e state.Encoded) int {
	return len(e.Body) + len(e.Caller.Name) + commandOverheadBytes
}

// dropFirst returns list without its first n elements, which it clears for the garbage collector.
func dropFirst[T any](list []T, n int) []T {
	if n == len(list) {
		return nil
	}
	clear(list[:n])
	return list[n:]
}

// shedBacklog trims the commands that wait on a leader, at each tick. If the commands of this member's clients exceed
// their size limit (backlogFactor) and the space in the log, the newest commands of the busiest clients fail with
// ErrTooManyRequests.
func (c *Core) shedBacklog() {
	if c.role != raft.Leader {
		return
	}
	w := &c.writes
	internal, _ := prefixReaching(w.internal, c.cfg.UncommittedBytesMax/4, encodedBytes)
	w.internal = w.internal[:internal] // the apply actor will propose the dropped commands again
	limit := backlogFactor*c.cfg.UncommittedBytesMax + c.node.ProposalRoom()
	fitting, admitted := prefixReaching(w.own, limit, requestBytes)
	if c.cfg.DisableAdmission {
		w.shed(fitting)
	}
	c.admission.Shed(limit - admitted)
	c.takeDecisions()
}

// shed refuses the requests in w.own[keep:]. A request that is being resent must not fail, because an
// earlier attempt may have been proposed.
func (w *writeQueue) shed(keep int) {
	for _, r := range w.own[keep:] {
		if r.resent() {
			w.sendLater(r)
		} else {
			r.Done(Reply{Err: ErrTooManyRequests})
		}
	}
	clear(w.own[keep:])
	w.own = w.own[:keep]
}
