package replica

import (
	"bytes"
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// flushReconfigure proposes changes of members on the leader and sends them to
// it from elsewhere. Without a leader in sight they wait.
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
		case r.sentTo != 0:
			c.refuse(r.id, answerNotLeader)
		case r.Kind == Reconfigure:
			r.Done(Reply{Err: ErrNotLeader})
		case c.leader == 0:
			w.reconfigure = append(w.reconfigure, r)
		case c.older[c.leader] && isReadmission(r):
			failed(r, ErrBadMemberChange, out)
		default:
			forward = append(forward, r)
		}
	}
	c.forward(forward, out)
}

// proposeConfig proposes one change, keeps it for later if another is under way,
// or answers why not.
func (c *Core) proposeConfig(r *Request, out *Output) {
	if c.mayBeRepeated(r, out) {
		return
	}
	own := []*Request{r}
	if r.sentTo == 0 {
		c.number(own)
	}
	err := c.tryConfig(r)
	if err == nil {
		if r.sentTo == 0 {
			c.register(own, out)
		}
		return
	}
	if r.sentTo == 0 {
		c.unnumber(own)
	}
	switch {
	case errors.Is(err, errRepeatedChange): // a second copy: the first one answers
	case r.Kind == ChangeMember && temporary(err):
		c.writes.reconfigure = append(c.writes.reconfigure, r)
	case r.sentTo != 0:
		c.refuse(r.id, memberAnswer(err))
	default:
		failed(r, err, out)
	}
}

// failed answers a request of this member's own clients.
func failed(r *Request, err error, out *Output) {
	if r.Done == nil { // registered when it was sent to an earlier leader
		out.Events = append(out.Events, refusedEvent{Seq: r.id.Seq, Err: err})
		return
	}
	r.Done(Reply{Err: err})
}

// tryConfig hands a change to raft. Its context is the request's id: by that the
// request is answered when the change takes effect.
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
		if err != nil {
			return err
		}
	}
	if !fits(&config, &change) {
		return ErrBadMemberChange
	}
	change.Context = context
	_, err := c.node.ProposeConfig(change)
	if errors.Is(err, raft.ErrLearnerNotCaughtUp) && r.Kind == ChangeMember {
		return ErrLearnerNotReady
	}
	return err
}

// temporary reports whether a refusal is over soon: another change is under way, a
// leader is new, leadership is being handed over.
func temporary(err error) bool {
	return errors.Is(err, raft.ErrConfigPending) || errors.Is(err, raft.ErrNotReady) || errors.Is(err, raft.ErrTransferring)
}

// memberErrors are the refusals of a MemberChange that travel, by answerCode
// from answerMember on.
var memberErrors = [...]error{
	ErrMemberExists, ErrMemberNotFound, ErrPeerURLExists, ErrNotLearner, ErrLearnerNotReady, ErrTooManyLearners,
	ErrBadMemberChange, // and whatever else raft finds wrong
	ErrMemberRuns,      // only after a ReadmitMember, which the first release doesn't send
}

func memberAnswer(err error) answerCode {
	if errors.Is(err, raft.ErrNotLeader) {
		return answerNotLeader
	}
	for i, e := range memberErrors {
		if errors.Is(err, e) {
			return answerMember + answerCode(i)
		}
	}
	return memberAnswer(ErrBadMemberChange)
}

// expireReconfigure gives up on changes that found no leader, or none that is
// free, in time. They have not left this member, except for those that
// an earlier leader got: the apply actor has their deadline.
func (c *Core) expireReconfigure() {
	keep := c.writes.reconfigure[:0]
	for _, r := range c.writes.reconfigure {
		switch {
		case r.deadline > c.now:
			keep = append(keep, r)
		case r.Done != nil && r.sentTo == 0:
			r.Done(Reply{Err: c.timeout(r)})
		}
	}
	c.writes.reconfigure = keep
}

// promoteJoined makes voters of members that were added as such, once they hold
// most of the log and are there (raft checks the former).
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
		if !errors.Is(err, raft.ErrLearnerNotCaughtUp) { // the next one may have
			return // other refusals pass, or another leader does it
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

// knowsBinding reports whether a member holds the active configuration. A readmitted member
// refuses to vote until its log binds its new disk, so it must not be promoted earlier.
func knowsBinding(status *raft.Status, id raft.NodeID) bool {
	return slices.ContainsFunc(status.Progress, func(p raft.Progress) bool { return p.ID == id && p.Match >= status.Config.At.Index })
}
