package raft

// This file implements ReadIndex, which serves linearizable reads without a log entry (thesis
// §6.4). One round of heartbeats confirms all reads that were waiting when the round began:
//
//  1. The leader records its commit index as the read index, and sends heartbeats that carry a new
//     round number.
//  2. A quorum acknowledges the round.
//  3. The leader returns the read index for every read of the round.
//
// An acknowledgement of round r proves that the follower still recognized this leader after round r
// began. It therefore confirms round r and earlier rounds, but no later round. A read that arrives
// during a round must wait for the next round, because the current round's acknowledgements may
// have been sent before the read began.
//
// A ReadIndex request from a follower also counts as that follower's confirmation, because the
// follower sent it in the leader's term after the read began. If the follower and the leader form a
// quorum, as in a cluster of three, the leader responds immediately with its commit index.

// reads holds the reads that originate on this member, in any role.
type reads struct {
	seq       uint64
	next      ReadID          // the read that callers of ReadIndex share until it is submitted; or zero
	forwarded []forwardedRead // sent to the leader and awaiting a response
}

type forwardedRead struct {
	id    ReadID
	ticks int
}

// leaderReads holds the reads that the leader has yet to confirm.
type leaderReads struct {
	waiting []remoteRead // peers' reads for the next round; the leader's own read is reads.next
	current readRound    // the round in flight
	extLeaderReads
}

// remoteReadsMax bounds the number of peers' reads that wait for the next round. The leader rejects
// further requests, and the peers retry.
const remoteReadsMax = 4096

type remoteRead struct {
	from NodeID
	id   ReadID
}

// readRound is a heartbeat round in progress and the reads that it will confirm. The zero value
// stands for no round.
type readRound struct {
	number uint64
	index  Index
	local  ReadID
	remote []remoteRead
	ticks  int // ticks since the round began
}

// ReadIndex requests a read index: the log index that the state machine must have applied before it can serve
// a linearizable read. The result appears later in Output.Reads, under the returned ID. Successive calls
// return the same ID until the Node submits the request for confirmation. After that the ID is never reused,
// even if the request fails.
//
// Errors: ErrNoLeader.
func (n *Node) ReadIndex() (ReadID, error) {
	r := &n.reads
	if n.leader == 0 {
		return ReadID{}, ErrNoLeader
	}
	if (r.next == ReadID{}) {
		r.seq++
		r.next = n.extReadID(ReadID{Node: n.cfg.ID, Boot: n.cfg.Boot, Seq: r.seq})
	}
	return r.next, nil
}

// readsWaiting reports whether the next Output would forward a read to the leader or, on the
// leader, start a read round.
func (n *Node) readsWaiting() bool {
	if n.role != Leader {
		return n.reads.next != ReadID{}
	}
	l := n.leaderState
	tooEarly := n.log.commit < l.noop && !n.omitted.readRule
	return l.reads.current.number == 0 && !tooEarly && (n.reads.next != ReadID{} || len(l.reads.waiting) > 0)
}

// forwardReads sends this member's waiting read to the leader.
func (n *Node) forwardReads() {
	r := &n.reads
	if n.role == Leader || !n.readsWaiting() {
		return
	}
	n.sendInTerm(Message{Type: ReadIndex, To: n.leader, Read: r.next})
	r.forwarded = append(r.forwarded, forwardedRead{id: r.next})
	r.next = ReadID{}
}

// startReadRound starts a heartbeat round for all waiting reads, unless a read round is in
// progress. No round starts before the leader has committed an entry in its term, because until
// then its commit index may be stale (thesis §6.4 step 1; etcd #7331).
func (n *Node) startReadRound() {
	if !n.readsWaiting() {
		return
	}
	l := n.leaderState
	n.heartbeatQuorum()
	l.reads.current = readRound{
		number: l.round, index: n.log.commit, local: n.reads.next, remote: l.reads.waiting,
	}
	n.reads.next, l.reads.waiting = ReadID{}, nil
	n.confirmReads()
}

// confirmReadRounds completes each round in flight that a quorum has acknowledged.
func (n *Node) confirmReadRounds() {
	r := &n.leaderState.reads
	for r.current.number != 0 {
		ticks := r.current.ticks
		n.confirmReads()
		if r.current.number != 0 {
			return
		}
		r.extRoundConfirmed(ticks)
	}
}

// confirmReads completes the reads of the current round if a quorum has acknowledged the round.
func (n *Node) confirmReads() {
	f := &n.leaderState.reads.current
	if f.number == 0 || !n.config().quorum(n.confirmedRound) {
		return
	}
	if (f.local != ReadID{}) {
		n.out.Reads = append(n.out.Reads, ReadReady{ID: f.local, Index: f.index, Term: n.term})
	}
	for _, r := range f.remote {
		n.respondToRead(r, f.index)
	}
	*f = readRound{}
}

// respondToRead sends a peer its read index. The peer cannot serve the read until it knows that
// this index is committed, so the leader also schedules a commit index update.
func (n *Node) respondToRead(r remoteRead, index Index) {
	reply := Message{Type: ReadIndexReply, To: r.from, Read: r.id}
	reply.setReadIndex(index)
	n.send(reply)
	if p := n.leaderState.find(r.from); p != nil {
		n.leaderState.dirty = true
		p.extReadServed(index)
	}
}

// overdueTicks is the age at which a read round is overdue. It is 2 because the first tick may come
// immediately after the round began.
const overdueTicks = 2

// tickOverdue ages the read round in flight by one tick, and reports whether that round has just become
// overdue. If so, the caller sends a heartbeat to all members: the round may have gone to a bare quorum, and
// one of those voters may be down. Responses to the new heartbeat also confirm the overdue round.
func (r *leaderReads) tickOverdue() bool {
	if r.current.number == 0 {
		return false
	}
	r.extTicked()
	countTick(&r.current.ticks)
	return r.current.ticks == overdueTicks
}

// confirmedRound reports whether a member has acknowledged the current read round or a later round.
// The leader itself always counts.
func (n *Node) confirmedRound(id NodeID) bool {
	if id == n.cfg.ID {
		return true
	}
	p := n.leaderState.find(id)
	return p != nil && p.ackedRound >= n.leaderState.reads.current.number
}

// onReadIndex serves a ReadIndex request from a follower or learner. The request itself shows that its sender
// still recognizes this leader. The leader therefore responds immediately if it forms a quorum together with
// the sender, and has committed an entry in its term. Otherwise the read waits for the next round of
// heartbeats.
func (n *Node) onReadIndex(m *Message) {
	l := n.leaderState
	asks := func(id NodeID) bool { return id == n.cfg.ID || id == m.From }
	if n.log.commit >= l.noop && n.config().quorum(asks) {
		n.respondToRead(remoteRead{m.From, m.Read}, n.log.commit)
		return
	}
	if len(l.reads.waiting) >= remoteReadsMax {
		n.drop(m, ReasonOverloaded)
		n.send(Message{Type: ReadIndexReply, To: m.From, Read: m.Read, Reject: true})
		return
	}
	l.reads.waiting = append(l.reads.waiting, remoteRead{m.From, m.Read})
}

// onReadIndexNotLeader rejects a ReadIndex request, because this member is not the leader.
func (n *Node) onReadIndexNotLeader(m *Message) {
	n.drop(m, ReasonLeaderChanged)
	n.sendInTerm(Message{Type: ReadIndexReply, To: m.From, Read: m.Read, Reject: true})
}

// onReadIndexReply completes a read that this member forwarded to the leader.
func (n *Node) onReadIndexReply(m *Message) {
	for k, a := range n.reads.forwarded {
		if a.id != m.Read || m.From != n.leader {
			continue
		}
		n.reads.forwarded = append(n.reads.forwarded[:k:k], n.reads.forwarded[k+1:]...)
		ready := ReadReady{ID: m.Read, Index: m.ReadIndex(), Term: m.Term}
		if m.Reject {
			ready = ReadReady{ID: m.Read, Term: m.Term, Err: ErrLeaderChanged}
		}
		n.out.Reads = append(n.out.Reads, ready)
		return
	}
	n.drop(m, ReasonStale)
}

// tickReads fails the forwarded reads that have timed out, typically because the request or the
// response was lost.
func (n *Node) tickReads() {
	r := &n.reads
	for k := range r.forwarded {
		r.forwarded[k].ticks++
	}
	for len(r.forwarded) > 0 && r.forwarded[0].ticks >= max(n.cfg.ElectionTicks, n.cfg.ReadTimeoutTicks) {
		n.failRead(r.forwarded[0].id, ReasonTimeout, ErrNoLeader)
		r.forwarded = r.forwarded[1:]
	}
}

// failForwardedReads fails this member's forwarded and waiting reads after a change of leader.
func (n *Node) failForwardedReads(err error) {
	r := &n.reads
	for _, a := range r.forwarded {
		n.failRead(a.id, ReasonLeaderChanged, err)
	}
	if (r.next != ReadID{}) {
		n.failRead(r.next, ReasonLeaderChanged, err)
	}
	r.forwarded, r.next = nil, ReadID{}
}

// failLeaderReads is called when the leader steps down and can no longer confirm reads. It fails the reads of
// every round in flight, and the peers' reads that are waiting for the next round.
func (n *Node) failLeaderReads() {
	r := &n.leaderState.reads
	for r.current.number != 0 {
		if (r.current.local != ReadID{}) {
			n.failRead(r.current.local, ReasonLeaderChanged, ErrLeaderChanged)
		}
		n.rejectReads(r.current.remote)
		r.current = readRound{}
		r.extRoundFailed()
	}
	n.rejectReads(r.waiting)
	r.waiting = nil
}

func (n *Node) rejectReads(reads []remoteRead) {
	for _, r := range reads {
		n.send(Message{Type: ReadIndexReply, To: r.from, Read: r.id, Reject: true})
	}
}

func (n *Node) failRead(id ReadID, why Reason, err error) {
	n.event(EventRoundFailed, why, n.leader, 0)
	n.out.Reads = append(n.out.Reads, ReadReady{ID: id, Term: n.term, Err: err})
}
