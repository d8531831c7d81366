package replica

import "github.com/holdfast-db/holdfast/raft"

// A membership change can arrive twice, because the network duplicates it or because a follower
// resends it. It must not take effect twice: in between, an operator may have removed or moved the
// member that it adds. Commands are deduplicated when they are applied (state.window), but a
// configuration takes effect as soon as it is appended. The leader therefore checks for a duplicate
// before it proposes the change.

// repeatedEvent (core → apply → core) asks whether a membership change has already been applied. At is
// the index of the active configuration, which the state machine has applied. The apply actor sets
// Answered, and sets Repeated if the request is a duplicate.
type repeatedEvent struct {
	Request            *Request
	At                 raft.Index
	Answered, Repeated bool
}

func (e repeatedEvent) actor() ActorID {
	if e.Answered {
		return ToCore
	}
	return ToApply
}

// awaitDuplicateCheck reports whether the membership change r must wait before it is proposed, because the apply
// actor has yet to confirm that r wasn't applied before. If so, awaitDuplicateCheck starts that check or queues r for
// a later attempt. A confirmation is valid until the configuration changes.
func (c *Core) awaitDuplicateCheck(r *Request, out *Output) bool {
	at := c.node.ConfigAt().Index
	if r.Kind != ChangeMember || r.id.Seq == 0 || r.checkedAt == at+1 {
		return false
	}
	if c.applied < at {
		c.writes.reconfigure = append(c.writes.reconfigure, r) // retry once the active configuration is applied
		return true
	}
	out.Events = append(out.Events, repeatedEvent{Request: r, At: at})
	return true
}

// duplicateChecked receives the apply actor's answer to whether a membership change was already applied. A duplicate
// is dropped, because its first application completes the client's request. Any other change is queued for proposal.
func (c *Core) duplicateChecked(ev repeatedEvent) {
	if ev.Repeated {
		return
	}
	ev.Request.checkedAt = ev.At + 1
	c.writes.reconfigure = append(c.writes.reconfigure, ev.Request)
}
