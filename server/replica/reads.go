package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
)

// readQueue gathers linearizable reads (and keep-alives, which need the same
// proof of leadership) into quorum rounds: all that wait at one moment share
// one round (thesis §6.4). While it is under way the next ones gather.
type readQueue struct {
	waiting []*Request
	round   []*Request // waiting for the answer to id
	id      raft.ReadID
	start   uint64 // tick before which no message of the round was sent
	active  bool
	// passedOn counts the requests that the state machine was to answer, answered
	// those of them that it has (Apply.report).
	passedOn, answered uint64
}

// readRetryTicks: a round without an answer for so long (half a second at the
// default tick) is asked again under a fresh id, together with the requests that
// have arrived since. See lateReadReady for the old answer.
func (c *Core) readRetryTicks() uint64 { return uint64(max(c.cfg.ElectionTicks/2, 1)) }

// flushReads begins a round for what waits.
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
		q.waiting = round // no leader: until there is one, or their deadline
		return
	}
	for _, r := range round {
		r.firstRound = cmp.Or(r.firstRound, id.Seq)
	}
	q.round, q.id, q.start, q.active = round, id, c.now, true
}

// readReady passes an answered round on to the apply actor.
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

// lateReadReady handles the response to a round that has been retried. Discarding the response
// would starve reads whenever a round takes longer than readRetryTicks. It confirms only the
// requests that had arrived before that round began: its index may precede a write that was
// acknowledged before a later request arrived (etcd #20418).
func (c *Core) lateReadReady(ready raft.ReadReady, out *Output) {
	q := &c.reads
	if ready.Err != nil {
		return // the retry has its own outcome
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

// readFailed lets a request wait for a round with the next leader, until its deadline. A read whose
// leader changed under it fails instead, as in etcd, and the driver or the client repeats it.
func (c *Core) readFailed(r *Request, err error) {
	switch {
	case r.sentTo != 0:
		c.refuse(r.id, answerLeaderChanged)
	case r.Kind == Read && err != raft.ErrNoLeader:
		r.Done(Reply{Err: ErrLeaderChanged})
	default:
		c.reads.waiting = append(c.reads.waiting, r)
	}
}

// expire answers reads that waited too long and frees a round that was lost.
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
		case r.sentTo != 0:
			// The follower that asked has given up by itself.
		default:
			r.Done(Reply{Err: c.askedTimeout(r)})
		}
	}
	q.waiting = keep
}

// askedTimeout chooses etcd's words: who asks about a lease learns that there is no
// leader to ask.
func (c *Core) askedTimeout(r *Request) error {
	if r.Kind != Read && c.leader == 0 {
		return ErrNoLeader
	}
	return ErrTimeout
}

// askedQueue holds keep-alives and TTL questions that were sent to the leader,
// in order of their sequence numbers.
type askedQueue struct {
	seq   uint64 // last one given out
	bySeq map[uint64]*Request
	order []*Request
}

// askedBit sets the numbers of questions apart from those of writes.
const askedBit = 1 << 63

// forwardLeases sends lease questions to the leader and returns the reads.
func (c *Core) forwardLeases(rs []*Request, out *Output) []*Request {
	var reads, leases []*Request
	for _, r := range rs {
		switch {
		case r.Kind == Read:
			reads = append(reads, r)
		case r.sentTo != 0:
			c.refuse(r.id, answerNotLeader)
		default:
			r.term = c.term
			c.asked.add(r, c.origin)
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

// add numbers a question, only so that its answer can be matched.
func (a *askedQueue) add(r *Request, origin state.RequestID) {
	if a.bySeq == nil {
		a.bySeq = map[uint64]*Request{}
	}
	a.seq++
	r.id = origin
	r.id.Seq = a.seq | askedBit
	a.bySeq[r.id.Seq] = r
	a.order = append(a.order, r)
}

// takeAll removes and returns the unanswered questions, which a former leader may never answer.
func (a *askedQueue) takeAll() (unanswered []*Request) {
	for _, r := range a.order {
		if a.bySeq[r.id.Seq] == r {
			delete(a.bySeq, r.id.Seq)
			unanswered = append(unanswered, r)
		}
	}
	a.order = nil
	return unanswered
}

// expire answers what the leader didn't.
func (a *askedQueue) expire(c *Core) {
	for len(a.order) > 0 {
		r := a.order[0]
		waits := a.bySeq[r.id.Seq] == r
		if waits && r.deadline > c.now {
			return
		}
		a.order = a.order[1:]
		if waits {
			delete(a.bySeq, r.id.Seq)
			r.Done(Reply{Err: c.askedTimeout(r)})
		}
	}
}

// answered handles one row of a leader's reply.
func (c *Core) answered(a answer, out *Output) {
	r := c.asked.bySeq[a.seq]
	if r == nil {
		c.writeRefused(a, out)
		return
	}
	delete(c.asked.bySeq, a.seq)
	if a.code == answerNotLeader || a.code == answerLeaderChanged {
		c.reads.waiting = append(c.reads.waiting, r) // asking again does no harm
		return
	}
	r.Done(Reply{Err: a.code.err(), TTL: a.ttl, GrantedTTL: a.granted})
}

// writeRefused: the member that was asked did not propose our write.
func (c *Core) writeRefused(a answer, out *Output) {
	switch a.code {
	case answerNotLeader:
		c.passOnRefusal(refusedEvent{Seq: a.seq}, out)
	case answerTooMany:
		c.noteRefused()
		c.passOnRefusal(refusedEvent{Seq: a.seq, Later: true}, out)
	default:
		if a.code >= answerMember {
			c.passOnRefusal(refusedEvent{Seq: a.seq, Err: a.code.err()}, out)
		}
	}
}

// passOnRefusal gives the apply actor one refusal at a time for each request that may still wait,
// so Config.PendingMax bounds the queued refusals. A peer can send any number: of requests that
// timed out while it stood still, and of duplicates.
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
