package replica

import (
	"github.com/holdfast-db/holdfast/member/internal/admission"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// writeQueue holds requests until they are proposed or forwarded to the leader.
type writeQueue struct {
	// own holds the admitted requests of this member's clients (admit.go). They wait here while there is no leader, or
	// no space in the log. A request that has never left this member can safely be failed at any time.
	own []*Request
	// later holds requests that an overloaded leader refused, to be resent at the next tick.
	later    []*Request
	laterSeq map[uint64]bool // the sequence numbers in writeQueue.later, to avoid duplicates
	// refusedSeq holds the sequence numbers of local requests that the leader has refused, so that the apply actor is
	// told only once (see passOnRefusal). A number is removed when its request is retried or completed.
	refusedSeq map[uint64]bool
	// lastRetry is the Number of the last retryEvent received.
	lastRetry uint64
	// foreign holds the commands that followers have forwarded. They already have request IDs.
	foreign      []state.Encoded
	foreignBytes int
	// internal holds the commands of this member's apply actor: lease expirations and checkpoints.
	internal []state.Encoded
	// reconfigure holds local and forwarded membership changes. Each needs its own entry.
	reconfigure []*Request
	// refused holds, for each follower, the replies that reject its forwarded requests and have yet to be sent.
	refused      map[raft.NodeID]*refusals
	refusedOrder []raft.NodeID // the keys of refused, in insertion order
}

// submit queues or rejects a request from one of this member's clients.
func (c *Core) submit(r *Request) {
	r.deadline = c.now + uint64(c.cfg.RequestTimeoutTicks)
	if r.Kind == TransferLeader {
		c.transfer(r)
		return
	}
	if c.diverged.at != 0 && !r.Unawaited {
		r.Done(Reply{Err: ErrDiverged})
		return
	}
	if err := c.checkOverload(r); err != nil {
		r.Done(Reply{Err: err})
		return
	}
	if err := c.checkDisks(r); err != nil {
		r.Done(Reply{Err: err})
		return
	}
	switch r.Kind {
	case Write:
		r.term = c.term
		c.awaitTurn(r)
	case Read, KeepAlive, TimeToLive:
		c.noteRenewal(r)
		c.reads.waiting = append(c.reads.waiting, r)
	case Reconfigure, ChangeMember:
		r.term = c.term
		c.writes.reconfigure = append(c.writes.reconfigure, r)
	default:
		panic("replica: unknown request kind")
	}
}

// checkDisks rejects a request because disks are full, or because this member's disk is stalled.
func (c *Core) checkDisks(r *Request) error {
	switch {
	case r.Unawaited:
	case r.Kind == Write && c.refusesForRoom(r.Body):
		return state.ErrNoSpace
	case c.Stranded() && !c.forwardsWhileStranded(r):
		return ErrDiskStalled
	}
	return nil
}

// checkOverload rejects a request if too many committed entries are waiting to be applied (etcd's "too
// many requests"), or if too many requests are pending on this member. The second limit also keeps the
// pending sequence numbers within the state machine's deduplication window, so that a duplicate command
// is always recognized.
func (c *Core) checkOverload(r *Request) error {
	if c.overloaded(r.Kind, r.Body) {
		return ErrTooManyRequests
	}
	pending, limit := c.unansweredWrites(), c.cfg.PendingMax
	switch {
	case r.Kind == KeepAlive:
		pending, limit = c.PendingReads(), 2*limit
	case r.Kind == Read || r.Kind == TimeToLive:
		pending = c.PendingReads()
	case c.admission.Light((*admission.Flow)(r.Flow), r.Body, limit/64):
		limit += limit / 16 // the refusals fall on the busy clients
	}
	if pending >= limit {
		return ErrTooManyRequests
	}
	return nil
}

// unansweredWrites counts the sequence numbers that this member's writes hold or will need.
func (c *Core) unansweredWrites() int {
	return int(c.origin.Seq+1-c.pendingFrom) + len(c.writes.own) + len(c.writes.reconfigure) + c.admission.Waiting()
}

// overloaded reports whether the number of committed but unapplied entries is too high to accept a
// request. With Config.PriorityRevoke, the limit for lease revocations is doubled (etcd's
// PriorityRequest), so that heavy write load can't keep the keys of a departed client alive. A renewal,
// and the command that clears its lease's checkpoint, are always accepted.
func (c *Core) overloaded(kind RequestKind, body []byte) bool {
	gap, limit := int64(c.node.Commit())-int64(c.applied), int64(c.cfg.ApplyGapMax)
	if gap > limit && c.cfg.PriorityRevoke && kind == Write && state.IsLeaseRevoke(body) {
		limit *= 2
	}
	return gap > limit && kind != KeepAlive && !(kind == Write && state.IsLeaseCheckpoint(body))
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
		c.refuseForeign(replyNotLeader)
		c.writes.internal = nil
	}
	c.flushReconfigure(out)
	c.flushRefusals(out)
}

// propose packs the queued commands into as few entries as possible and proposes them, up to Raft's limit on
// uncommitted data (backlog.go).
//
// Nothing is proposed until the log contains a configuration entry. The state machine decides whether to accept a
// command by looking up the submitting member in its member table, so every replica must derive that table from the
// log. The initial configuration is not in the log: it exists only in the founding members' settings, and a member
// that joins later has a different one. The wait is short, because the first leader immediately appends a
// configuration entry to record its disk ID (incarnation).
func (c *Core) propose(out *Output) {
	w := &c.writes
	waiting := len(w.own) + len(w.foreign) + len(w.internal)
	if c.holdCommands(waiting, out) || waiting == 0 || c.configAt.Index == 0 {
		return
	}
	room := c.node.ProposalRoom()
	if room == 0 {
		return
	}
	ownCount, foreignCount := w.fitting(room)
	own := w.own[:ownCount]
	c.assignIDs(own)
	commands := make([]state.Encoded, 0, ownCount+foreignCount+len(w.internal))
	// Lease expirations go first. If an expiration followed a client's new grant of the same lease ID, it would
	// revoke the new lease.
	commands = append(commands, w.internal...)
	for _, r := range own {
		commands = append(commands, state.Encoded{ID: r.id, Caller: r.Caller, Body: r.Body})
	}
	commands = append(commands, w.foreign[:foreignCount]...)
	for i := range commands {
		commands[i].Term = uint64(c.term)
	}
	if c.diverged.at == 0 { // the logins in a wrong state prove nothing
		c.callers.confirm(commands, c.applied, c.node.Checkpoint().End.Index+raft.Index(len(commands)))
	}
	entries := c.entries(commands)
	first, err := c.node.Propose(entries)
	if err != nil { // leadership transfer: the commands wait for the new leader or their deadline
		c.releaseIDs(own)
		return
	}
	for i, data := range entries {
		c.noteSole(first.Index+raft.Index(i), data)
	}
	last := first.Index + raft.Index(len(entries)) - 1
	c.gate.Proposed(len(commands), uint64(last))
	c.revoking.Proposed(commands, last)
	c.admission.Proposed(entries, last, c.origin.Seq)
	c.register(own, out)
	w.proposed(ownCount, foreignCount)
}

// register passes requests to the apply actor, which replies to the clients when the commands are applied. It skips
// requests that are being resent, because the apply actor already holds the originals.
func (c *Core) register(own []*Request, out *Output) {
	fresh := make([]*Request, 0, len(own))
	for _, r := range own {
		c.admission.Sending(&r.turn, r.id.Seq)
		if !r.resent() {
			fresh = append(fresh, r)
		}
	}
	c.admission.Sent()
	if len(fresh) > 0 {
		out.Events = append(out.Events, registerEvent{Requests: fresh, Now: c.now})
	}
}

// entries packs commands into the payloads of log entries, each within the limits on commands and bytes per entry.
func (c *Core) entries(commands []state.Encoded) [][]byte {
	var datas [][]byte
	time := c.entryTime()
	commandsMax := c.gate.CommandsMax(c.cfg.BatchCommandsMax)
	for len(commands) > 0 {
		n, bytes, names := 0, 0, 0
		for n < len(commands) && n < commandsMax {
			size := len(commands[n].Body)
			if n > 0 && bytes+size > c.cfg.BatchBytesMax {
				break
			}
			bytes, names = bytes+size, names+len(commands[n].Caller.Name)
			n++
		}
		datas = append(datas, state.AppendTimedBatch(make([]byte, 0, bytes+names+32*n+24), time, commands[:n]))
		commands = commands[n:]
	}
	return datas
}

// retry queues a request for resending, either immediately or at the next tick.
func (w *writeQueue) retry(ev retryEvent, now uint64) {
	w.lastRetry = ev.Number
	delete(w.refusedSeq, ev.Request.id.Seq)
	ev.Request.deadline = now + ev.Left
	if ev.Later {
		w.sendLater(ev.Request)
		return
	}
	w.requeue(ev.Request)
}

// requeue returns a request to the queue for its kind.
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

// expire removes the queued requests that were canceled or whose deadline has passed, and fails them. A request that
// is being resent is only removed: the apply actor holds the original and reports the timeout.
func (w *writeQueue) expire(c *Core) {
	keep := w.own[:0]
	for _, r := range w.own {
		// A completion releases all earlier writes of its lane, so a leader drops writes only from the front.
		if err := r.canceled(); err != nil && (len(keep) == 0 || c.role != raft.Leader) {
			c.admission.Completed(&r.turn)
			r.Done(Reply{Err: err})
			continue
		}
		if r.deadline > c.now {
			keep = append(keep, r)
			continue
		}
		c.admission.Completed(&r.turn)
		if !r.resent() {
			r.Done(Reply{Err: c.timeout(r)})
		}
	}
	w.own = keep
}

// timeout returns the error that etcd would return for a request that timed out.
func (c *Core) timeout(r *Request) error {
	if r.term != c.term || c.leader == 0 {
		return ErrTimeoutLeaderFailed
	}
	return ErrTimeout
}
