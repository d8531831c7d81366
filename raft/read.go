package raft

// Linearizable reads without a log entry (thesis §6.4). One round answers all
// reads that wait when it begins:
//
//	reads come in ─▶ collecting ─▶ round begins: index = commit, heartbeats with
//	                               the round's number ─▶ a quorum echoes it ─▶
//	                               all are answered with index
//
// An echo of round r proves that the sender followed this leader when r or
// something later was sent, so it counts for r and earlier rounds only. Reads
// that come while a round is under way wait for the next one: their answer must
// not rest on an echo that may be older than they are.
//
// The question of another member is an echo, too: its sender followed this leader after
// the read had come. Where the two are a quorum, as in a cluster of three, that is the answer:
//
//	read comes to n2 ─▶ ReadIndex ─▶ n1, the leader: ReadIndexReply, index = commit

// reads is what every member keeps: its own questions.
type reads struct {
	seq       uint64
	next      ReadID          // handed out and not yet asked; zero: none
	forwarded []forwardedRead // sent to the leader
}

type forwardedRead struct {
	id    ReadID
	ticks int
}

// leaderReads is what a leader keeps: the questions of all members.
type leaderReads struct {
	waiting []remoteRead // of other members; the leader's own is reads.next
	current readRound
}

// remoteReadsMax bounds the questions of others that wait for a round. A member whose
// question is refused asks again.
const remoteReadsMax = 4096

type remoteRead struct {
	from NodeID
	id   ReadID
}

// readRound is the round under way; number 0: none.
type readRound struct {
	number uint64
	index  Index
	local  ReadID
	remote []remoteRead
	ticks  int // since it began
}

// ReadIndex begins a linearizable read, or joins one that has not begun yet
// (then it returns the same id). The answer comes in Output.Reads. Every call
// after an answer or an error gets an id that was never used before.
//
// Errors: ErrNoLeader.
func (n *Node) ReadIndex() (ReadID, error) {
	r := &n.reads
	if n.leader == 0 {
		return ReadID{}, ErrNoLeader
	}
	if (r.next == ReadID{}) {
		r.seq++
		r.next = ReadID{Node: n.cfg.ID, Incarnation: n.cfg.Incarnation, Boot: n.cfg.Boot, Seq: r.seq}
	}
	return r.next, nil
}

// readsWaiting reports whether Output would send or answer a question.
func (n *Node) readsWaiting() bool {
	if n.role != Leader {
		return n.reads.next != ReadID{}
	}
	l := n.leaderState
	return l.reads.current.number == 0 && n.log.commit >= l.noop &&
		(n.reads.next != ReadID{} || len(l.reads.waiting) > 0)
}

// forwardReads forwards this member's question to its leader.
func (n *Node) forwardReads() {
	r := &n.reads
	if n.role == Leader || !n.readsWaiting() {
		return
	}
	n.sendInTerm(Message{Type: ReadIndex, To: n.leader, Read: r.next})
	r.forwarded = append(r.forwarded, forwardedRead{id: r.next})
	r.next = ReadID{}
}

// startReadRound begins a round for all that wait. Not before an entry of this
// term is committed: until then the leader doesn't know the commit index
// (thesis §6.4 step 1; etcd #7331).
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

// confirmReads answers the round under way if a quorum has echoed it.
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

// respondToRead tells another member up to where it has to apply before it reads. That it is
// committed so far the member hears at once, if it hasn't.
func (n *Node) respondToRead(r remoteRead, index Index) {
	n.send(Message{Type: ReadIndexReply, To: r.from, Read: r.id, Commit: index})
	if p := n.leaderState.find(r.from); p != nil {
		p.readIndex, n.leaderState.dirty = index, true
	}
}

// tickOverdue reports, once, whether those who were asked take long: one may be gone, so now all
// have to be asked. The echo of a later round counts as well.
func (r *readRound) tickOverdue() bool {
	if r.number == 0 {
		return false
	}
	r.ticks++
	return r.ticks == 2 // the first may come at once
}

// confirmedRound reports whether a member still followed when the round had begun.
func (n *Node) confirmedRound(id NodeID) bool {
	if id == n.cfg.ID {
		return true
	}
	p := n.leaderState.find(id)
	return p != nil && p.ackedRound >= n.leaderState.reads.current.number
}

// onReadIndex takes the question of another member, a learner's too.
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

// onReadIndexNotLeader refuses the question of a member that takes this one for the
// leader.
func (n *Node) onReadIndexNotLeader(m *Message) {
	n.drop(m, ReasonLeaderChanged)
	n.sendInTerm(Message{Type: ReadIndexReply, To: m.From, Read: m.Read, Reject: true})
}

// onReadIndexReply answers this member's own question.
func (n *Node) onReadIndexReply(m *Message) {
	for k, a := range n.reads.forwarded {
		if a.id != m.Read || m.From != n.leader {
			continue
		}
		n.reads.forwarded = append(n.reads.forwarded[:k:k], n.reads.forwarded[k+1:]...)
		ready := ReadReady{ID: m.Read, Index: m.Commit, Term: m.Term}
		if m.Reject {
			ready = ReadReady{ID: m.Read, Term: m.Term, Err: ErrLeaderChanged}
		}
		n.out.Reads = append(n.out.Reads, ready)
		return
	}
	n.drop(m, ReasonStale)
}

// tickReads gives up on questions without an answer: a message was lost.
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

// failForwardedReads gives up on all questions to a leader that is no longer.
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

// failLeaderReads gives up on the questions of all members: this one no longer
// leads, so an echo would prove nothing.
func (n *Node) failLeaderReads() {
	f := &n.leaderState.reads.current
	if (f.local != ReadID{}) {
		n.failRead(f.local, ReasonLeaderChanged, ErrLeaderChanged)
	}
	for _, r := range append(f.remote, n.leaderState.reads.waiting...) {
		n.send(Message{Type: ReadIndexReply, To: r.from, Read: r.id, Reject: true})
	}
	*f, n.leaderState.reads.waiting = readRound{}, nil
}

func (n *Node) failRead(id ReadID, why Reason, err error) {
	n.event(EventRoundFailed, why, n.leader, 0)
	n.out.Reads = append(n.out.Reads, ReadReady{ID: id, Term: n.term, Err: err})
}
