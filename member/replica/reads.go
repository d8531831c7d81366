package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// readQueue batches linearizable reads into ReadIndex quorum rounds (thesis §6.4). Lease requests need the same proof
// of leadership and are included. All waiting requests share one round, and requests that arrive during a round wait
// for the next.
//
// On a fast network, the next round starts when the round in flight has completed, so batches grow with the load. Over
// slow links, that wait would add half a round trip to the average read, so rounds overlap instead: a new one may start
// at each tick. The leader's heartbeat rounds follow the same rule (raft/ext_read_pipeline.go).
type readQueue struct {
	waiting  []*Request
	renewals []arrivedRenewal // for the next renewingEvent
	rounds   []readRound      // the rounds in flight that have requests, oldest first
	inFlight int              // total number of requests in the rounds in flight
	start    uint64           // tick at which the newest round began
	slow     bool             // the last confirmed round took slowRoundTicks or more
	// passedOn counts the requests sent to the apply actor, and answered counts those that it has reported as complete
	// (see Apply.report). The difference is the number still outstanding.
	passedOn, answered uint64
}

// readRound is a ReadIndex round in flight, with the requests that were waiting when the round began.
type readRound struct {
	seq      uint64 // raft.ReadID.Seq, which never decreases
	start    uint64 // tick at which the round began
	requests []*Request
}

const (
	// A round that takes at least slowRoundTicks counts as slow. The value is 2 because even a fast round can straddle
	// one tick.
	slowRoundTicks = 2
	// readRoundsMax limits the number of rounds in flight. Only a retry may exceed it.
	readRoundsMax = 64
)

// PendingReads returns the number of reads and lease requests that the core doesn't know to be complete.
func (c *Core) PendingReads() int {
	return len(c.reads.waiting) + c.reads.inFlight + len(c.leaseRequests.bySeq) + int(c.reads.passedOn-c.reads.answered)
}

// readRetryTicks returns how long the newest ReadIndex round may go without a response (half a second by default).
// Another round then starts, even if no request waits, in case a message was lost.
func (c *Core) readRetryTicks() uint64 { return uint64(max(c.cfg.ElectionTicks/2, 1)) }

// mayStartRound reports whether a round may start at the given tick, other than as a retry.
func (q *readQueue) mayStartRound(now uint64) bool {
	return len(q.rounds) == 0 || q.slow && now > q.start && len(q.rounds) < readRoundsMax
}

// flushReads starts a ReadIndex round for the waiting reads and lease requests, if a round may start and there is a
// leader. A follower forwards its lease requests to the leader instead.
func (c *Core) flushReads(out *Output) {
	q := &c.reads
	retry := len(q.rounds) > 0 && c.now-q.start >= c.readRetryTicks()
	if retry && c.leader == 0 {
		q.requeue() // the retry must wait for a leader
	}
	if c.leader == 0 || !retry && !q.mayStartRound(c.now) {
		return
	}
	round := q.waiting
	if c.role != raft.Leader {
		round = c.forwardLeases(round, out)
	}
	q.waiting = nil
	if len(round) == 0 && !retry {
		return
	}
	id, err := c.node.ReadIndex()
	if err != nil {
		q.waiting = round // no leader: wait for one, or for the deadline
		return
	}
	q.start = c.now
	if len(round) > 0 {
		q.rounds = append(q.rounds, readRound{seq: id.Seq, start: c.now, requests: round})
		q.inFlight += len(round)
	}
}

// requeue abandons the rounds in flight, and makes their requests wait for the next round.
func (q *readQueue) requeue() {
	for _, round := range slices.Backward(q.rounds) {
		q.waiting = append(round.requests, q.waiting...)
	}
	q.rounds, q.inFlight = nil, 0
}

// readReady receives the result of a ReadIndex round. If a quorum confirmed the leader, the round's requests go to
// the apply actor, which serves them once the read index is applied.
//
// The result also applies to all earlier rounds, whose requests had arrived when this round began. That is how a
// retry completes them. It never applies to a later round: for those requests, the read index could miss a write that
// was acknowledged before they arrived (etcd #20418).
func (c *Core) readReady(ready raft.ReadReady, out *Output) {
	q := &c.reads
	for len(q.rounds) > 0 && q.rounds[0].seq <= ready.ID.Seq {
		round := q.rounds[0]
		q.rounds = slices.Delete(q.rounds, 0, 1)
		q.inFlight -= len(round.requests)
		if ready.Err != nil {
			for _, r := range round.requests {
				c.readFailed(r, ready.Err)
			}
			continue
		}
		q.slow = c.now-round.start >= slowRoundTicks
		c.passOnReads(round.requests, ready, out)
	}
}

func (c *Core) passOnReads(round []*Request, ready raft.ReadReady, out *Output) {
	c.reads.passedOn += uint64(len(round))
	c.markUnrevoked(round, ready.Term)
	for _, r := range round {
		if r.Timing != nil {
			r.Timing.Agreed.Store(c.clock.batchMicros())
		}
	}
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

// expire fails the requests whose deadline has passed, and forgets the rounds that have no requests left.
func (q *readQueue) expire(c *Core) {
	q.inFlight = 0
	for i := range q.rounds {
		round := &q.rounds[i]
		round.requests = c.expireReads(round.requests)
		q.inFlight += len(round.requests)
	}
	q.rounds = slices.DeleteFunc(q.rounds, func(r readRound) bool { return len(r.requests) == 0 })
	q.waiting = c.expireReads(q.waiting)
}

// expireReads fails the requests in rs whose deadline has passed, and returns the others.
func (c *Core) expireReads(rs []*Request) []*Request {
	keep := rs[:0]
	for _, r := range rs {
		switch {
		case r.deadline > c.now:
			keep = append(keep, r)
		case r.forwardedBy != 0:
			// The follower that forwarded the request applies its own timeout.
		default:
			r.Done(Reply{Err: c.readTimeoutError(r)})
		}
	}
	return keep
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
			c.sendFrame(c.leader, appendForward(c.origin.Incarnation, c.origin.Boot, batch, c.node.Confirmation()), out)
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

// takeAll removes and returns all requests that await a reply.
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
