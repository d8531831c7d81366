package raft

import (
	"slices"
	"sort"
)

// leaderState is the state that only a leader has.
type leaderState struct {
	noop     Index       // index of this term's no-op entry
	progress []*progress // one per peer, sorted by ID
	dirty    bool        // whether the next Output must check for anything to replicate
	ticks    int         // ticks since this member became leader

	heartbeatElapsed int
	round            uint64 // the latest heartbeat round, numbered from 1 in each term
	uncommittedBytes int    // payload size of the entries after the commit index

	transferee      NodeID
	transferElapsed int

	reads leaderReads
}

func newLeaderState(noop Index) *leaderState {
	return &leaderState{noop: noop, dirty: true}
}

// find returns the progress of the given member, or nil if there is none.
func (l *leaderState) find(id NodeID) *progress {
	k, ok := l.search(id)
	if !ok {
		return nil
	}
	return l.progress[k]
}

func (l *leaderState) search(id NodeID) (int, bool) {
	k := sort.Search(len(l.progress), func(k int) bool { return l.progress[k].id >= id })
	return k, k < len(l.progress) && l.progress[k].id == id
}

// progress is the leader's replication state for one follower. match and next are the paper's
// matchIndex and nextIndex.
//
// Invariants:
//  1. match < next. match never decreases within a term.
//  2. Up to match, the follower's log is durable and identical to the leader's.
//  3. In state Probe, the leader sends one AppendEntries and then pauses. In state Replicate, next
//     advances as entries are sent, and inflight lists the unacknowledged messages.
type progress struct {
	id    NodeID
	voter bool

	departing   bool   // the member was removed, but still receives the log (see syncProgress)
	departAt    Index  // index of the configuration that removed the member
	departRound uint64 // first heartbeat round that announced the removal as committed, or 0
	departTicks int

	state         ProgressState
	match, next   Index
	paused        bool // in state Probe: send no probe until the follower responds
	loading       LoadRequest
	commitSent    Index // highest commit index sent with AppendEntries
	stalledTicks  int   // ticks for which entries have been in flight without match advancing
	snapshot      Index // in state SnapshotTransfer: the delivered snapshot's last index, or 0
	snapshotTicks int   // ticks since the snapshot was delivered

	inflight      []inflightAppend
	inflightBytes int

	silentTicks int    // ticks since the follower's last response
	activeTicks int    // ticks for which the follower has been continuously active
	heard       bool   // the follower has responded in this term
	sentRound   uint64 // latest heartbeat round sent to the follower
	ackedRound  uint64 // latest heartbeat round that the follower has acknowledged
	ackOrder    int    // number of followers that acknowledged ackedRound before this follower

	extProgress
}

// inflightAppend is one AppendEntries that isn't acknowledged yet.
type inflightAppend struct {
	last  Index
	bytes int
}

func (p *progress) tick(electionTicks int) {
	countTick(&p.silentTicks)
	if !p.heard || p.silentTicks >= electionTicks {
		p.activeTicks = 0
	} else {
		countTick(&p.activeTicks)
	}
	if len(p.inflight) > 0 || p.held() > p.match {
		countTick(&p.stalledTicks)
	}
}

// active reports whether the follower has responded within the last election timeout. A follower
// also counts as active for the first election timeout after the leader begins tracking it.
func (p *progress) active(electionTicks int) bool { return p.silentTicks < electionTicks }

func (p *progress) heardFrom() { p.silentTicks, p.heard = 0, true }

// probe switches to state Probe, in which the leader searches for the follower's last matching entry. It
// forgets the messages in flight, and resumes sending at index max(next, p.match+1).
func (p *progress) probe(next Index) {
	p.state, p.next, p.paused = Probe, max(next, p.match+1), false
	p.inflight, p.inflightBytes, p.stalledTicks, p.snapshot = nil, 0, 0, 0
	p.extProbing()
}

// held returns the index up to which the follower is known to have the leader's log. Without the extensions, that
// index is p.match.
func (p *progress) held() Index { return p.extHeld(p.match) }

// startPipeline switches to state Replicate, starting with the first entry that the follower may lack.
func (p *progress) startPipeline() {
	p.probe(p.held() + 1)
	p.state = Replicate
}

// sent records a pipelined AppendEntries, given the index of its last entry and its payload size.
func (p *progress) sent(last Index, bytes int) {
	if len(p.inflight) == 0 {
		p.stalledTicks = 0
	}
	p.inflight = append(p.inflight, inflightAppend{last, bytes})
	p.inflightBytes += bytes
	p.next = last + 1
}

// full reports whether the messages in flight have reached a flow control limit.
func (p *progress) full(c *Config) bool {
	return len(p.inflight) >= c.InflightMessagesMax || p.inflightBytes >= c.InflightBytesMax
}

// acknowledge records that the follower's log matches the leader's up to the given index, and releases the
// messages in flight that this acknowledgement covers.
func (p *progress) acknowledge(match Index) {
	if match > p.match {
		p.stalledTicks = 0
	}
	p.match = max(p.match, match)
	p.release(p.match)
}

// release forgets the messages in flight up to the given index, which the follower has received.
func (p *progress) release(last Index) {
	p.next = max(p.next, last+1)
	k := 0
	for k < len(p.inflight) && p.inflight[k].last <= last {
		p.inflightBytes -= p.inflight[k].bytes
		k++
	}
	p.inflight = p.inflight[k:]
}

// syncProgress updates the leader's progress records after a configuration change. A removed member
// keeps receiving the log until it has learned that its removal is committed, or for at most two
// election timeouts (see dropDeparted). If replication stopped at once, the member would never
// learn of its removal.
func (n *Node) syncProgress() {
	c := n.config()
	for _, m := range c.Members {
		if m.ID != n.cfg.ID {
			n.syncMember(m)
		}
	}
	for _, p := range n.leaderState.progress {
		if _, ok := c.Find(p.id); !ok && !p.departing {
			p.departing, p.voter, p.departAt = true, false, n.configs.active().At.Index
		}
	}
	if m, ok := c.Find(n.leaderState.transferee); n.leaderState.transferee != 0 && (!ok || !m.Voter) {
		n.abortTransfer(ReasonNotVoter)
	}
	n.leaderState.dirty = true
}

// syncMember creates or updates the leader's replication state (progress) for the member m. The state starts
// afresh if the member was removed and added again, because the member may then lack
// entries that it acknowledged earlier.
func (n *Node) syncMember(m Member) {
	l := n.leaderState
	k, ok := l.search(m.ID)
	if ok {
		p := l.progress[k]
		if !p.departing && !p.extDiskReplaced(m) {
			p.voter = m.votes()
			p.extMemberUpdated(m)
			return
		}
		l.progress = slices.Delete(l.progress, k, k+1)
	}
	p := &progress{id: m.ID, voter: m.votes(), next: n.log.last() + 1}
	p.extMemberUpdated(m)
	l.progress = slices.Insert(l.progress, k, p)
}

// matchOf returns the index up to which a member counts toward committing entries: the paper's matchIndex.
func (n *Node) matchOf(id NodeID) Index {
	if n.extDistrusts(id) {
		return 0
	}
	return n.acknowledgedBy(id)
}

// acknowledgedBy returns the highest index up to which a member has reported the leader's log as
// durable. The member may be the leader itself.
func (n *Node) acknowledgedBy(id NodeID) Index {
	if id == n.cfg.ID {
		return n.writer.persisted // the leader's own entries count only once they are durable
	}
	if p := n.leaderState.find(id); p != nil {
		return p.match
	}
	return 0
}

// mostUpToDate returns the voter with the highest match index among those that have responded in this term
// and pass the given filter. It returns nil if there is none. Ties go to the lowest ID. In a joint
// configuration, only the new voters are considered.
func (l *leaderState) mostUpToDate(c *Configuration, fits func(*progress) bool) *progress {
	var best *progress
	for _, p := range l.progress {
		m, ok := c.Find(p.id)
		if ok && m.Voter && p.heard && fits(p) && (best == nil || p.match > best.match) {
			best = p
		}
	}
	return best
}
