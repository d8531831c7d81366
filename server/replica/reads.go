package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// readQueue batches linearizable reads into ReadIndex quorum rounds (thesis §6.4). Lease requests need
// the same proof of leadership and are included. All waiting requests share one round, and requests
// that arrive during a round wait for the next.
type readQueue struct {
	waiting []*Request
	round   []*Request // the requests of the round in flight, which id identifies
	id      raft.ReadID
	start   uint64 // tick at which the round began
	active  bool
	// passedOn counts the requests sent to the apply actor, and answered counts those that the apply actor
	// has reported as complete (see Apply.report).
	passedOn, answered uint64
}

// readRetryTicks returns how long a ReadIndex round may go without a response (half a second by default). The round's
// requests are then retried in a new round, together with the requests that have arrived since. A late response to
// the old round is still used (see lateReadReady).
func (c *Core) readRetryTicks() uint64 { return uint64(max(c.cfg.ElectionTicks/2, 1)) }

// flushReads starts a ReadIndex round for the waiting reads and lease requests, unless a round is in flight or there
// is no leader. A follower forwards its lease requests to the leader instead.
func (c *Core) flushReads(out *Output) {
	q := &c.reads
	if q.active || len(q.waiting) == 0 || c.leader == 0 {
		return
	}
	round := q.waiting
	if c.role != raft.Leader {
		round = c.forwardLeases(round, out)
	}
	q.waiting = nil
	if len(round) == 0 {
		return
	}
	id, err := c.node.ReadIndex()
	if err != nil {
		q.waiting = round // no leader: wait for one, or for the deadline
		return
	}
	for _, r := range round {
		r.firstRound = cmp.Or(r.firstRound, id.Seq)
	}
	q.round, q.id, q.start, q.active = round, id, c.now, true
}

// readReady receives the result of a ReadIndex round. If a quorum confirmed the leader, the round's requests go to
// the apply actor, which serves them once the read index is applied.
func (c *Core) readReady(ready raft.ReadReady, out *Output) {
	q := &c.reads
	if !q.active || ready.ID != q.id {
		c.lateReadReady(ready, out)
		return
	}
	round := q.round
	q.round, q.active = nil, false
	if ready.Err != nil {
		for _, r := range round {
			c.readFailed(r, ready.Err)
		}
		return
	}
	c.passOnReads(round, ready, out)
}

// lateReadReady receives the response to a ReadIndex round that timed out and has been retried. Discarding the
// response would starve reads whenever rounds take longer than readRetryTicks.
//
// The response confirms only the requests that had arrived before the old round began. For a later request, the old
// read index could miss a write that was acknowledged before the request arrived (etcd #20418).
func (c *Core) lateReadReady(ready raft.ReadReady, out *Output) {
	q := &c.reads
	if ready.Err != nil {
		return // ignore the failure: the requests now depend on the newer round
	}
	var confirmed, later []*Request
	for _, r := range q.round {
		if r.firstRound <= ready.ID.Seq {
			confirmed = append(confirmed, r)
		} else {
			later = append(later, r)
		}
	}
	if len(confirmed) > 0 {
		q.round, q.active = later, len(later) > 0
		c.passOnReads(confirmed, ready, out)
	}
}

func (c *Core) passOnReads(round []*Request, ready raft.ReadReady, out *Output) {
	c.reads.passedOn += uint64(len(round))
	out.Events = append(out.Events, readyEvent{Index: ready.Index, Term: ready.Term, Now: c.now, Requests: round})
}

// readFailed fails or requeues a request whose ReadIndex round ended with err. A request from a follower is refused.
// A read that was interrupted by a leader change fails, as in etcd, and the driver or client retries it. Any other
// request waits for a round with the next leader, until its deadline.
func (c *Core) readFailed(r *Request, err error) {
	switch {
	case r.forwardedBy != 0:
		c.refuse(r.id, replyLeaderChanged)
	case r.Kind == Read && err != raft.ErrNoLeader:
		r.Done(Reply{Err: ErrLeaderChanged})
	default:
		c.reads.waiting = append(c.reads.waiting, r)
	}
}

// expire requeues the requests of a ReadIndex round that has had no response for readRetryTicks, and fails the
// waiting requests whose deadline has passed.
func (q *readQueue) expire(c *Core) {
	if q.active && c.now-q.start >= c.readRetryTicks() {
		q.waiting = append(q.round, q.waiting...)
		q.round, q.active = nil, false
	}
	keep := q.waiting[:0]
	for _, r := range q.waiting {
		switch {
		case r.deadline > c.now:
			keep = append(keep, r)
		case r.forwardedBy != 0:
			// The follower that forwarded the request applies its own timeout.
		default:
			r.Done(Reply{Err: c.readTimeoutError(r)})
		}
	}
	q.waiting = keep
}

// readTimeoutError returns the timeout error that etcd would return. A lease request fails with
// ErrNoLeader if there is no leader.
func (c *Core) readTimeoutError(r *Request) error {
	if r.Kind != Read && c.leader == 0 {
		return ErrNoLeader
	}
	return ErrTimeout
}

// leaseRequestQueue holds the KeepAlive and TimeToLive requests that have been forwarded to the leader,
// in order of their sequence numbers.
type leaseRequestQueue struct {
	seq   uint64 // last sequence number assigned
	bySeq map[uint64]*Request
	order []*Request
}

// leaseRequestBit is set in the sequence numbers of forwarded lease requests. They are numbered separately from
// writes, and the bit keeps a reply to one kind from matching a request of the other kind.
const leaseRequestBit = 1 << 63

// forwardLeases forwards the lease requests in rs to the leader, and returns the remaining reads.
func (c *Core) forwardLeases(rs []*Request, out *Output) []*Request {
	var reads, leases []*Request
	for _, r := range rs {
		switch {
		case r.Kind == Read:
			reads = append(reads, r)
		case r.forwardedBy != 0:
			c.refuse(r.id, replyNotLeader)
		default:
			r.term = c.term
			c.leaseRequests.add(r, c.origin)
			leases = append(leases, r)
		}
	}
	if len(leases) > 0 {
		for _, batch := range c.splitForward(leases) {
			c.sendFrame(c.leader, appendForward(c.origin.Incarnation, c.origin.Boot, batch), out)
		}
	}
	return reads
}

// add queues a request and assigns it a sequence number, which serves only to match the reply.
func (a *leaseRequestQueue) add(r *Request, origin state.RequestID) {
	if a.bySeq == nil {
		a.bySeq = map[uint64]*Request{}
	}
	a.seq++
	r.id = origin
	r.id.Seq = a.seq | leaseRequestBit
	a.bySeq[r.id.Seq] = r
	a.order = append(a.order, r)
}

// takeAll removes and returns all requests that await a reply. It is called after a leader change, because the former
// leader may never reply.
func (a *leaseRequestQueue) takeAll() (unanswered []*Request) {
	for _, r := range a.order {
		if a.bySeq[r.id.Seq] == r {
			delete(a.bySeq, r.id.Seq)
			unanswered = append(unanswered, r)
		}
	}
	a.order = nil
	return unanswered
}

// expire fails the requests to which the leader didn't reply before their deadline.
func (a *leaseRequestQueue) expire(c *Core) {
	for len(a.order) > 0 {
		r := a.order[0]
		waits := a.bySeq[r.id.Seq] == r
		if waits && r.deadline > c.now {
			return
		}
		a.order = a.order[1:]
		if waits {
			delete(a.bySeq, r.id.Seq)
			r.Done(Reply{Err: c.readTimeoutError(r)})
		}
	}
}

// handleReply processes the leader's reply to one forwarded request. A lease request is completed, or requeued if the
// leader has changed. A reply to any other request is a refusal.
func (c *Core) handleReply(a forwardReply, out *Output) {
	r := c.leaseRequests.bySeq[a.seq]
	if r == nil {
		c.writeRefused(a, out)
		return
	}
	delete(c.leaseRequests.bySeq, a.seq)
	if a.code == replyNotLeader || a.code == replyLeaderChanged {
		c.reads.waiting = append(c.reads.waiting, r) // lease requests are safe to retry
		return
	}
	r.Done(Reply{Err: a.code.err(), TTL: a.ttl, GrantedTTL: a.granted})
}

// writeRefused tells the apply actor that the leader did not propose a forwarded write or membership change.
// Depending on the reply's code, the request is then resent at once, resent at the next tick, or failed.
func (c *Core) writeRefused(a forwardReply, out *Output) {
	switch a.code {
	case replyNotLeader:
		c.passOnRefusal(refusedEvent{Seq: a.seq}, out)
	case replyTooMany:
		c.noteRefused()
		c.passOnRefusal(refusedEvent{Seq: a.seq, Later: true}, out)
	default:
		if a.code >= replyMember {
			c.passOnRefusal(refusedEvent{Seq: a.seq, Err: a.code.err()}, out)
		}
	}
}

// passOnRefusal tells the apply actor that the leader refused a request, unless the request is no longer pending or a
// refusal for it is already queued. This filter keeps the number of queued refusals within Config.PendingMax. A peer
// can send any number of refusals, for duplicated frames and for requests that timed out while the peer was stalled.
func (c *Core) passOnRefusal(ev refusedEvent, out *Output) {
	w := &c.writes
	if ev.Seq < c.pendingFrom || ev.Seq > c.origin.Seq || w.refusedSeq[ev.Seq] {
		return
	}
	if w.refusedSeq == nil {
		w.refusedSeq = map[uint64]bool{}
	}
	w.refusedSeq[ev.Seq] = true
	out.Events = append(out.Events, ev)
}
