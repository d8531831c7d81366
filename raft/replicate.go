package raft

import (
	"fmt"
	"slices"
)

// Propose appends one entry per element of data and returns the ID of the first; the others have
// consecutive indexes. data must not be empty, and must not be modified afterwards. A proposal has
// succeeded if the entry committed at its index has the returned term, and was lost if that entry
// has another term.
//
// Propose appends only to the in-memory log. The next Output replicates and persists all proposals
// since the previous Output as a batch.
//
// Errors: ErrNotLeader, ErrTransferring, ErrNotReady, ErrOverloaded, ErrTooLarge.
func (n *Node) Propose(data [][]byte) (EntryID, error) {
	if len(data) == 0 {
		panic("raft: Propose without data")
	}
	switch {
	case n.role != Leader:
		return EntryID{}, ErrNotLeader
	case n.leaderState.transferee != 0:
		return EntryID{}, ErrTransferring
	case n.extRefusesCommands():
		return EntryID{}, ErrNotReady
	case max(n.leaderState.uncommittedBytes, n.writer.waitingBytes) >= n.cfg.UncommittedBytesMax:
		return EntryID{}, ErrOverloaded
	}
	for _, d := range data {
		if limit := n.cfg.EntryBytesMax; limit > 0 && len(d) > limit {
			return EntryID{}, fmt.Errorf("%w: a command has %d bytes, and Config.EntryBytesMax is %d; split the command", ErrTooLarge, len(d), limit)
		}
	}
	first := EntryID{Term: n.term, Index: n.log.last() + 1}
	for _, d := range data {
		n.appendOwn(EntryCommand, d)
	}
	return first, nil
}

// appendOwn appends an entry in the leader's term. A leader never overwrites or deletes its entries
// (Leader Append-Only, Raft §5.3).
func (n *Node) appendOwn(t EntryType, data []byte) EntryID {
	e := Entry{Index: n.log.last() + 1, Term: n.term, Type: t, Data: data}
	e.CRC = EntryCRC(e)
	n.append(e)
	n.leaderState.uncommittedBytes += len(data)
	n.leaderState.dirty = true
	return e.ID()
}

// replicate sends pending entries and commit index updates to all followers.
func (n *Node) replicate() {
	if !n.leaderState.dirty {
		return
	}
	n.leaderState.dirty = false
	for _, p := range n.leaderState.progress {
		n.replicateTo(p)
	}
}

// replicateTo sends a follower as much as flow control allows: one message at a time in state
// Probe, and a pipeline of messages in state Replicate.
func (n *Node) replicateTo(p *progress) {
	switch p.state {
	case Probe:
		if !p.paused {
			n.sendNext(p)
		}
	case Replicate:
		for p.next <= n.log.last() && !p.full(&n.cfg) && n.sendNext(p) {
		}
		if !n.extDelaysCommit(p) {
			n.sendCommit(p)
		}
	}
}

// sendNext sends the follower p one AppendEntries that starts at index p.next, and reports whether it did. If
// those entries are not in memory, sendNext instead asks the driver to read them from disk or, if they are
// compacted, to send a snapshot.
func (n *Node) sendNext(p *progress) bool {
	switch tail := &n.log.tail; {
	case p.loading != LoadRequest{}:
		return false
	case p.next < n.log.first():
		n.needSnapshot(p)
		return false
	case p.next > n.log.last():
		n.sendAppend(p, nil)
	case p.next < tail.first():
		p.loading = n.loadFor(p)
		n.out.Load = append(n.out.Load, p.loading)
		return false
	default:
		n.sendAppend(p, tail.upTo(p.next, n.log.last(), n.cfg.MessageEntriesMax, n.cfg.MessageBytesMax))
	}
	return true
}

// loadFor returns the request for the next entries that the follower p needs from disk. The request may include entries
// that are still in memory, because those entries can be evicted before the response arrives.
func (n *Node) loadFor(p *progress) LoadRequest {
	messages := n.messagesToLoad(p)
	readable := max(n.log.tail.first()-1, n.log.tail.evictable) + 1 - p.next
	entries := min(Index(messages)*min(Index(n.cfg.MessageEntriesMax), readable), readable)
	return LoadRequest{Member: p.id, From: p.next, To: p.next + entries - 1, BytesMax: messages * n.cfg.MessageBytesMax}
}

// messagesToLoad returns the number of messages that one read from disk should fill for the follower p. A driver may
// serve only one read between two writes, and a write holds about the uncommitted entries. A read is therefore twice
// that large, as far as flow control allows. With smaller reads, the follower would never catch up with a busy leader.
func (n *Node) messagesToLoad(p *progress) int {
	if p.state == Probe {
		return 1
	}
	c := &n.cfg
	written := max(n.leaderState.uncommittedBytes/c.MessageBytesMax, int(n.log.last()-n.log.commit)/c.MessageEntriesMax)
	room := min((c.InflightBytesMax-p.inflightBytes)/c.MessageBytesMax, c.InflightMessagesMax-len(p.inflight))
	return max(min(2*written+1, room), 1)
}

// sendAppend sends the follower p an AppendEntries with the entries es, which start at index p.next. The
// entries need not be durable on the leader yet (thesis §10.2.1).
func (n *Node) sendAppend(p *progress, es []Entry) {
	n.send(Message{Type: AppendEntries, To: p.id, Prev: n.log.id(p.next - 1), Entries: es, Commit: n.log.commit})
	p.commitSent = n.log.commit
	if p.state == Probe {
		p.paused = true
	} else if len(es) > 0 {
		p.sent(es[len(es)-1].Index, payloadBytes(es))
	}
}

// sendCommit sends the current commit index to the follower p, in an empty AppendEntries. It does nothing if
// that index was already sent, or if the leader is not pipelining entries to the follower.
func (n *Node) sendCommit(p *progress) {
	if p.state == Replicate && p.commitSent < n.log.commit && p.next >= n.log.first() {
		n.sendAppend(p, nil)
	}
}

// loadedForPeer sends a follower the entries that the driver loaded from disk, if the follower
// still needs them.
func (n *Node) loadedForPeer(l Loaded) {
	p := n.leaderState.find(l.Request.Member)
	if p == nil || p.loading != l.Request {
		return
	}
	p.loading = LoadRequest{}
	n.leaderState.dirty = true
	switch {
	case p.state == SnapshotTransfer || p.next != l.Request.From || p.state == Probe && p.paused:
		return
	case l.Compacted:
		n.needSnapshot(p)
	case n.log.first() <= l.Request.From && n.log.matches(l.Request.From, l.Entries):
		n.sendLoaded(p, l.Entries)
	}
}

// sendLoaded sends the follower p as many of the entries es as flow control allows.
func (n *Node) sendLoaded(p *progress, es []Entry) {
	for {
		message := prefix(es, n.cfg.MessageEntriesMax, n.cfg.MessageBytesMax)
		n.sendAppend(p, message)
		es = es[len(message):]
		if len(es) == 0 || p.state != Replicate || p.full(&n.cfg) {
			return
		}
	}
}

// tickLeader advances the leader's timers: CheckQuorum, heartbeats, leadership transfer, snapshot
// transfers and read rounds.
func (n *Node) tickLeader() {
	l := n.leaderState
	countTick(&l.ticks)
	for _, p := range l.progress {
		p.tick(n.cfg.ElectionTicks)
		n.sendCommit(p)
	}
	if !n.quorumActive() && !n.omitted.checkQuorum {
		// No quorum has responded for an election timeout, so step down (CheckQuorum). If this leader
		// stayed, the followers that still receive its heartbeats would keep refusing to vote, which
		// could prevent the election of a working leader (openraft #2080).
		n.becomeFollower(n.term, 0, ReasonQuorumLost, 0)
		return
	}
	n.tickTransfer()
	n.tickSnapshots()
	n.dropDeparted()
	n.confirmReadRounds() // a configuration change may have made the quorum smaller
	late := l.reads.tickOverdue()
	if l.heartbeatElapsed++; l.heartbeatElapsed >= n.cfg.HeartbeatTicks {
		l.heartbeatElapsed = 0
		n.broadcastHeartbeat()
		n.probeStalled()
		n.extHeartbeatsSent()
	} else if late {
		n.broadcastHeartbeat()
	}
}

// quorumActive implements CheckQuorum (thesis §6.2). It reports whether a quorum has responded to
// the leader within the last election timeout.
func (n *Node) quorumActive() bool {
	if n.cfg.DisableCheckQuorum {
		return true
	}
	return n.config().quorum(func(id NodeID) bool {
		if id == n.cfg.ID {
			return true
		}
		p := n.leaderState.find(id)
		return p != nil && p.active(n.cfg.ElectionTicks)
	})
}

// probeStalled sends an empty AppendEntries to each follower whose entries in flight have gone
// unacknowledged for a heartbeat interval. If the last messages of a pipeline are lost, no later
// message would otherwise reveal the gap.
func (n *Node) probeStalled() {
	for _, p := range n.leaderState.progress {
		switch {
		case p.state != Replicate || p.stalledTicks < n.cfg.HeartbeatTicks:
		case p.next >= n.log.first():
			n.sendAppend(p, nil)
		default: // the preceding entry is compacted, so its term is unknown
			p.probe(p.match + 1)
			n.leaderState.dirty = true
		}
	}
}

// dropDeparted stops replicating to each removed member that has acknowledged a heartbeat announcing that its
// removal is committed. It also gives up on a removed member after two election timeouts.
func (n *Node) dropDeparted() {
	n.leaderState.progress = slices.DeleteFunc(n.leaderState.progress, func(p *progress) bool {
		if !p.departing {
			return false
		}
		p.departTicks++
		why := ReasonNone
		switch {
		case p.departRound > 0 && p.ackedRound >= p.departRound:
			why = ReasonTold
		case p.departTicks > 2*n.cfg.ElectionTicks:
			why = ReasonTimeout
		default:
			return false
		}
		n.event(EventMemberDropped, why, p.id, 0)
		return true
	})
}

// onAppendEntriesReply updates a follower's progress from its acknowledgement or rejection.
func (n *Node) onAppendEntriesReply(m *Message) {
	p := n.leaderState.find(m.From)
	switch {
	case p == nil:
		n.drop(m, ReasonNotMember)
	case m.Match > n.log.last():
		n.drop(m, ReasonMalformed)
	case m.Reject:
		p.heardFrom()
		n.onRejected(p, m)
	default:
		p.heardFrom()
		p.extResponded(m)
		n.onAcknowledged(p, m)
	}
}

// onAcknowledged records a follower's match index, resumes pipelining, and tries to advance the
// commit index. If the follower is the target of a leadership transfer and has caught up, it is
// told to campaign.
func (n *Node) onAcknowledged(p *progress, m *Message) {
	p.acknowledge(m.Match)
	switch p.state {
	case Probe:
		p.startPipeline()
	case SnapshotTransfer:
		if p.match+1 >= n.log.first() && (p.snapshot == 0 || p.match >= p.snapshot) {
			p.startPipeline()
		}
	}
	n.leaderState.dirty = true
	if p.id == n.leaderState.transferee && p.match == n.log.last() {
		n.sendTimeoutNow(p)
	}
	n.advanceLeaderCommit()
}

// onRejected processes a follower's rejection of an AppendEntries, by moving the follower's next index back
// to where the logs may still match. The rejection carries a hint: the follower's last entry whose index and
// term do not exceed those of the rejected request's Prev. The leader in turn finds its own last entry whose
// index and term do not exceed the hint's. Each round trip thus skips a whole term in either log, rather than
// one entry. This is a variant of the optimization at the end of Raft §5.3.
func (n *Node) onRejected(p *progress, m *Message) {
	prev := m.RejectedPrev.Index
	stale := p.state == SnapshotTransfer || prev <= p.match || prev > n.log.last() ||
		p.state == Probe && prev != p.next-1 || p.state == Replicate && prev >= p.next
	if stale {
		n.drop(m, ReasonStale)
		return
	}
	below := min(m.Hint.Index, prev-1)
	agree := n.log.terms.highest(below, m.Hint.Term)
	// If the logs diverge in the compacted prefix, p.next falls below the log's first index, and the follower
	// is sent a snapshot.
	p.probe(min(agree.Index, below) + 1)
	p.loading = LoadRequest{}
	n.event(EventMatchLost, ReasonRejected, p.id, p.next-1)
	n.leaderState.dirty = true
}

// PeerUnreachable reports that messages to a member were lost. The leader stops pipelining to that
// member, and probes from the last entry that the member is known to have.
func (n *Node) PeerUnreachable(id NodeID) {
	if n.role != Leader {
		return
	}
	if p := n.leaderState.find(id); p != nil && p.state == Replicate {
		p.probe(p.held() + 1)
		n.event(EventMatchLost, ReasonUnreachable, id, p.held())
		n.leaderState.dirty = true
	}
}
