package replica

import (
	"bytes"
	"cmp"
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// flushReconfigure proposes the queued membership changes on a leader, and forwards them on a follower.
// Without a leader they stay queued.
func (c *Core) flushReconfigure(out *Output) {
	w := &c.writes
	if len(w.reconfigure) == 0 {
		return
	}
	waiting := w.reconfigure
	w.reconfigure = nil
	if c.role == raft.Leader {
		for _, r := range waiting {
			c.proposeConfig(r, out)
		}
		return
	}
	var forward []*Request
	for _, r := range waiting {
		switch {
		case r.forwardedBy != 0:
			c.refuse(r.id, replyNotLeader)
		case r.Kind == Reconfigure:
			r.Done(Reply{Err: ErrNotLeader})
		case c.leader == 0:
			w.reconfigure = append(w.reconfigure, r)
		default:
			forward = append(forward, r)
		}
	}
	c.forward(forward, out)
}

// proposeConfig proposes one membership change. If the change can't be proposed yet, it is queued
// again; if it is invalid, the request fails.
func (c *Core) proposeConfig(r *Request, out *Output) {
	if c.awaitDuplicateCheck(r, out) {
		return
	}
	own := []*Request{r}
	if r.forwardedBy == 0 {
		c.assignIDs(own)
	}
	err := c.tryConfig(r)
	if err == nil {
		if r.forwardedBy == 0 {
			c.register(own, out)
		}
		return
	}
	if r.forwardedBy == 0 {
		c.releaseIDs(own)
	}
	switch {
	case errors.Is(err, errRepeatedChange): // a duplicate; the original completes the request
	case r.Kind == ChangeMember && temporary(err):
		c.writes.reconfigure = append(c.writes.reconfigure, r)
	case r.forwardedBy != 0:
		c.refuse(r.id, memberReplyCode(err))
	default:
		failRequest(r, err, out)
	}
}

// failRequest completes a local request with an error.
func failRequest(r *Request, err error, out *Output) {
	if r.resent() {
		out.Events = append(out.Events, refusedEvent{Seq: r.id.Seq, Err: err})
		return
	}
	r.Done(Reply{Err: err})
}

// tryConfig validates the membership change in r and proposes it to Raft. The request ID is stored in the
// configuration's Context field, so that the apply actor can find and complete the request when it applies the
// change.
func (c *Core) tryConfig(r *Request) error {
	context := state.AppendRequestID(nil, r.id)
	change := raft.ConfigChange{}
	config := c.node.Status().Config.Config
	if r.Kind == Reconfigure {
		change = *r.Change
	} else {
		if bytes.Equal(config.Context, context) {
			return errRepeatedChange
		}
		if config.Joint() {
			return raft.ErrConfigPending
		}
		m, err := DecodeMemberChange(r.Body)
		if err != nil {
			return err
		}
		if m.Op == ReadmitMember {
			change, err = c.readmit(&m)
		} else {
			change, err = m.toConfigChange(&config)
		}
		if err == nil && c.cfg.StrictReconfig {
			err = c.checkNextQuorum(r, &m)
		}
		if err != nil {
			return err
		}
	}
	if !configFits(&config, &change) {
		return ErrBadMemberChange
	}
	change.Context = context
	_, err := c.node.ProposeConfig(change)
	// A learner's response can itself cause an entry, such as the record of its disk, which is over 10% of a short log.
	if errors.Is(err, raft.ErrLearnerNotCaughtUp) && r.polledAt != 0 && c.now < r.polledAt+uint64(c.cfg.ElectionTicks) {
		return errVotersAwaited
	}
	if errors.Is(err, raft.ErrLearnerNotCaughtUp) && r.Kind == ChangeMember {
		return ErrLearnerNotReady
	}
	if errors.Is(err, raft.ErrFormatUnread) {
		return ErrFormatUnread
	}
	return err
}

// checkNextQuorum permits a removal or a promotion once a quorum of the resulting voters has responded since the first
// check. An older response could come from a voter that has just stopped. The change is refused if too many of those
// voters have been silent for an election timeout.
//
// An addition needs no check: the new member votes only after promoteJoined has seen it respond.
func (c *Core) checkNextQuorum(r *Request, m *MemberChange) error {
	status := c.node.Status()
	changed, _ := status.Config.Config.Find(m.ID)
	if m.Op != PromoteMember && (m.Op != RemoveMember || !changed.Voter) {
		return nil
	}
	r.polledAt = cmp.Or(r.polledAt, c.now+1)
	voters, active, responded := 0, 0, 0
	for _, row := range status.Config.Config.Members {
		if row.ID == m.ID {
			row.Voter = m.Op == PromoteMember
		}
		if !row.Voter {
			continue
		}
		voters++
		if c.isActive(&status, row.ID) {
			active++
		}
		if row.ID == status.ID || respondedWithin(&status, row.ID, c.now+1-r.polledAt) {
			responded++
		}
	}
	switch {
	case responded > voters/2 || voters == 0: // Raft refuses to remove the last voter
		return nil
	case active > voters/2:
		return errVotersAwaited
	case m.Op == PromoteMember:
		return ErrLearnerNotReady
	}
	return ErrMemberRuns
}

func respondedWithin(status *raft.Status, id raft.NodeID, ticks uint64) bool {
	return slices.ContainsFunc(status.Progress, func(p raft.Progress) bool {
		return p.ID == id && p.RecentActive && uint64(p.SilentTicks) < ticks
	})
}

// temporary reports whether a change was refused for a transient reason: another change is in progress, the leader is
// new, leadership is being transferred, or voters have yet to respond.
func temporary(err error) bool {
	return errors.Is(err, raft.ErrConfigPending) || errors.Is(err, raft.ErrNotReady) || errors.Is(err, raft.ErrTransferring) ||
		errors.Is(err, errVotersAwaited)
}

// memberErrors lists the MemberChange errors that a leader can send to a follower. The error at
// position i has the code replyMember + i.
var memberErrors = [...]error{
	ErrMemberExists, ErrMemberNotFound, ErrPeerURLExists, ErrNotLearner, ErrLearnerNotReady, ErrTooManyLearners,
	ErrBadMemberChange, // also sent for any error that isn't listed
	ErrMemberRuns, ErrFormatUnread,
}

func memberReplyCode(err error) replyCode {
	if errors.Is(err, raft.ErrNotLeader) {
		return replyNotLeader
	}
	for i, e := range memberErrors {
		if errors.Is(err, e) {
			return replyMember + replyCode(i)
		}
	}
	return memberReplyCode(ErrBadMemberChange)
}

// expireReconfigure drops the queued membership changes whose deadline has passed, and fails those that
// never left this member. For a change that was sent to an earlier leader, the apply actor reports the
// timeout.
func (c *Core) expireReconfigure() {
	keep := c.writes.reconfigure[:0]
	for _, r := range c.writes.reconfigure {
		switch {
		case r.deadline > c.now:
			keep = append(keep, r)
		case r.forwardedBy == 0 && !r.resent():
			r.Done(Reply{Err: c.timeout(r)})
		}
	}
	c.writes.reconfigure = keep
}

// promoteJoined proposes the promotion of a joining member (a learner that was added as a future voter) once that
// member responds to the leader and has nearly caught up. Raft's ProposeConfig checks whether the member has caught
// up.
func (c *Core) promoteJoined() {
	if c.role != raft.Leader || len(c.joining) == 0 {
		return
	}
	status := c.node.Status()
	for _, p := range status.Progress {
		m, ok := status.Config.Config.Find(p.ID)
		if !ok || !m.Joining || m.Incarnation == 0 || !p.RecentActive || !knowsBinding(&status, p.ID) {
			continue
		}
		m.Joining, m.Voter = false, true
		_, err := c.node.ProposeConfig(raft.ConfigChange{Set: []raft.Member{m}, Context: status.Config.Config.Context})
		if !errors.Is(err, raft.ErrLearnerNotCaughtUp) { // if it lags, try the next member
			return // the promotion was proposed, or must wait for a later tick or another leader
		}
	}
}

func joiningOf(config *raft.Configuration) (ids []raft.NodeID) {
	for _, m := range config.Members {
		if m.Joining {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// knowsBinding reports whether the given member has replicated the entry with the active configuration. A member that
// rejoined with a new disk refuses to vote until its own log records the new disk's ID (incarnation), so it must not
// be promoted earlier.
func knowsBinding(status *raft.Status, id raft.NodeID) bool {
	return slices.ContainsFunc(status.Progress, func(p raft.Progress) bool { return p.ID == id && p.Match >= status.Config.At.Index })
}
