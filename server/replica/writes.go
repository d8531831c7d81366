package replica

import (
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// writeQueue holds requests until they are proposed here or sent to the leader.
type writeQueue struct {
	// own were submitted by this member's clients. With no leader in sight they
	// wait here, safe to give up at any time: they have not left this member.
	own []*Request
	// later were refused by an overloaded leader and are sent again with the
	// next tick.
	later    []*Request
	laterSeq map[uint64]bool // of later: each once
	// refusedSeq are the requests whose refusal went to the apply actor, until they are retried
	// or have ended.
	refusedSeq map[uint64]bool
	// foreign were sent by other members, which number them.
	foreign      []state.Encoded
	foreignBytes int
	// internal come from this member's own apply actor (expired leases).
	internal []state.Encoded
	// reconfigure are membership changes, one entry each; foreign ones too.
	reconfigure []*Request
	// answers to followers, gathered into one frame for each.
	refused      map[raft.NodeID]*refusals
	refusedOrder []raft.NodeID // of refused, in order of arrival
	shedAt       uint64        // tick of the last shedBacklog
}

// submit queues or rejects a request from one of this member's clients.
func (c *Core) submit(r *Request) {
	r.deadline = c.now + uint64(c.cfg.RequestTimeoutTicks)
	if r.Kind == TransferLeader {
		c.transfer(r)
		return
	}
	if err := c.checkOverload(r); err != nil {
		r.Done(Reply{Err: err})
		return
	}
	switch r.Kind {
	case Write:
		if c.refusesForRoom(r.Body) {
			r.Done(Reply{Err: state.ErrNoSpace})
			return
		}
		r.term = c.term
		c.writes.own = append(c.writes.own, r)
	case Read, KeepAlive, TimeToLive:
		r.firstRound = 0
		c.reads.waiting = append(c.reads.waiting, r)
	case Reconfigure, ChangeMember:
		r.term = c.term
		c.writes.reconfigure = append(c.writes.reconfigure, r)
	default:
		panic("replica: unknown request kind")
	}
}

// number gives requests their identity, for ever, just before they leave. The
// numbers of registered requests are consecutive, so the window of those still
// waiting can't be stretched by requests without a client.
func (c *Core) number(rs []*Request) {
	for _, r := range rs {
		if r.id.Seq == 0 {
			c.origin.Seq++
			r.id = c.origin
		}
	}
}

// unnumber takes the numbers back from requests that did not leave after all;
// they are the last ones given out.
func (c *Core) unnumber(rs []*Request) {
	for _, r := range rs {
		if r.Done != nil && r.id.Seq != 0 {
			c.origin.Seq--
			r.id = state.RequestID{}
		}
	}
}

// checkOverload refuses work that would only queue up: too much committed and not yet
// applied (etcd: "too many requests"), or too many requests waiting here. The
// window of unanswered sequence numbers stays below what state remembers of
// each member, so that a repeated command is always recognised.
func (c *Core) checkOverload(r *Request) error {
	if c.overloaded(r.Kind, r.Body) {
		return ErrTooManyRequests
	}
	unanswered := int(c.origin.Seq+1-c.pendingFrom) + len(c.writes.own) + len(c.writes.reconfigure)
	asking := len(c.reads.waiting) + len(c.reads.round) + len(c.asked.bySeq) + int(c.reads.passedOn-c.reads.answered)
	if max(unanswered, asking) >= c.cfg.PendingMax {
		return ErrTooManyRequests
	}
	return nil
}

// overloaded reports whether too much is committed and not yet applied for one more
// request. With PriorityRevoke the limit for the end of a lease is twice as high (etcd's
// PriorityRequest): keys whose owner is gone must not stay because others write.
func (c *Core) overloaded(kind RequestKind, body []byte) bool {
	gap, limit := int64(c.node.Commit())-int64(c.applied), int64(c.cfg.ApplyGapMax)
	if gap > limit && c.cfg.PriorityRevoke && kind == Write && state.IsLeaseRevoke(body) {
		limit *= 2
	}
	return gap > limit
}

// flushWrites proposes the queued writes on a leader, and forwards them on a follower. Without a
// leader they stay queued.
func (c *Core) flushWrites(out *Output) {
	switch {
	case c.role == raft.Leader:
		c.propose(out)
	case c.leader != 0:
		c.forwardWrites(out)
	}
	if c.role != raft.Leader {
		c.refuseForeign(answerNotLeader)
		c.writes.internal = nil
	}
	c.flushReconfigure(out)
	c.flushRefusals(out)
}

// propose packs the queued commands into as few entries as possible, up to Raft's limit on
// uncommitted data (backlog.go).
//
// It proposes nothing until the log contains a configuration. The state machine accepts a command
// based on its origin's row in the member table, so every replica must derive that table from the
// log. The initial configuration exists only in the founding members' settings, and a member that
// joins later has a different one. The wait is short: the first leader immediately appends a
// configuration entry to bind its incarnation.
func (c *Core) propose(out *Output) {
	w := &c.writes
	waiting := len(w.own) + len(w.foreign) + len(w.internal)
	if c.gathers(waiting, out) || waiting == 0 || c.configAt.Index == 0 {
		return
	}
	room := c.node.ProposalRoom()
	if room == 0 {
		c.shedBacklog()
		return
	}
	ownCount, foreignCount := w.fitting(room)
	own := w.own[:ownCount]
	c.number(own)
	commands := make([]state.Encoded, 0, ownCount+foreignCount+len(w.internal))
	// Lease expirations go first: after a new grant of the same ID, the revocation would revoke the new lease.
	commands = append(commands, w.internal...)
	for _, r := range own {
		commands = append(commands, state.Encoded{ID: r.id, Caller: r.Caller, Body: r.Body})
	}
	commands = append(commands, w.foreign[:foreignCount]...)
	for i := range commands {
		commands[i].Term = uint64(c.term)
	}
	entries := c.entries(commands)
	first, err := c.node.Propose(entries)
	if err != nil { // leadership transfer: the commands wait for the new leader or their deadline
		c.unnumber(own)
		return
	}
	last := first.Index + raft.Index(len(entries)) - 1
	c.gate.Proposed(len(commands), uint64(last))
	c.revoking.proposed(commands, last)
	c.register(own, out)
	w.proposed(ownCount, foreignCount)
	if len(commands) < waiting {
		c.shedBacklog()
	}
}

// register passes requests to the apply actor, which completes them when their commands are
// applied. Resent requests are already registered.
func (c *Core) register(own []*Request, out *Output) {
	fresh := make([]*Request, 0, len(own))
	for _, r := range own {
		if r.Done != nil {
			fresh = append(fresh, r)
		}
	}
	if len(fresh) > 0 {
		out.Events = append(out.Events, registerEvent{Requests: fresh, Now: c.now})
	}
}

// entries packs commands into entry payloads within the limits.
func (c *Core) entries(commands []state.Encoded) [][]byte {
	var datas [][]byte
	commandsMax := c.gate.CommandsMax(c.cfg.BatchCommandsMax)
	for len(commands) > 0 {
		n, bytes := 0, 0
		for n < len(commands) && n < commandsMax {
			size := len(commands[n].Body)
			if n > 0 && bytes+size > c.cfg.BatchBytesMax {
				break
			}
			bytes += size
			n++
		}
		datas = append(datas, state.AppendBatch(make([]byte, 0, bytes+32*n+16), commands[:n]))
		commands = commands[n:]
	}
	return datas
}

// retry takes back a request that the member that was asked did not propose.
func (w *writeQueue) retry(ev retryEvent, now uint64) {
	delete(w.refusedSeq, ev.Request.id.Seq)
	ev.Request.deadline = now + ev.Left
	if ev.Later {
		w.sendLater(ev.Request)
		return
	}
	w.requeue(ev.Request)
}

// again queues a request that was refused before.
func (w *writeQueue) requeue(r *Request) {
	if r.Kind == ChangeMember {
		w.reconfigure = append(w.reconfigure, r)
		return
	}
	w.own = append(w.own, r)
}

func (w *writeQueue) sendLater(r *Request) {
	if w.laterSeq[r.id.Seq] {
		return
	}
	if w.laterSeq == nil {
		w.laterSeq = map[uint64]bool{}
	}
	w.laterSeq[r.id.Seq] = true
	w.later = append(w.later, r)
}

func (w *writeQueue) resend() {
	for _, r := range w.later {
		w.requeue(r)
	}
	w.later, w.laterSeq = nil, nil
}

// expire gives up on requests that have not left this member.
func (w *writeQueue) expire(c *Core) {
	keep := w.own[:0]
	for _, r := range w.own {
		if r.Client != nil && r.Client.Err() != nil {
			r.Done(Reply{Err: r.Client.Err()})
			continue
		}
		if r.deadline > c.now {
			keep = append(keep, r)
			continue
		}
		if r.Done != nil {
			r.Done(Reply{Err: c.timeout(r)})
		}
	}
	w.own = keep
}

// timeout chooses etcd's words for a request that was not answered in time.
func (c *Core) timeout(r *Request) error {
	if r.term != c.term || c.leader == 0 {
		return ErrTimeoutLeaderFailed
	}
	return ErrTimeout
}
