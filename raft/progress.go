package raft

import (
	"slices"
	"sort"
)

// leaderState is the state that only a leader has.
type leaderState struct {
	noop     Index       // the entry that opened the term
	progress []*progress // all members but this one, by ID
	dirty    bool        // there may be something to replicate
	ticks    int         // since the election

	heartbeatElapsed int
	round            uint64 // the last quorum round begun, from 1 in each term
	uncommittedBytes int    // payload above commit

	transferee      NodeID
	transferElapsed int

	reads leaderReads
}

func newLeaderState(noop Index) *leaderState {
	return &leaderState{noop: noop, dirty: true}
}

// find returns the progress of a member; nil if there is none.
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

// progress is what a leader knows of another member.
//
// Invariants:
//  1. match < next; match never falls for one incarnation within a term.
//  2. The member's log equals the leader's up to match, durably.
//  3. Probe: at most one message unanswered (paused). Replicate: next is
//     optimistic, inflight lists what was sent above match.
type progress struct {
	id          NodeID
	incarnation Incarnation // bound one, 0 if not bound
	voter       bool

	departing   bool   // no longer in the configuration; see syncProgress
	departAt    Index  // the configuration without it
	departRound uint64 // the heartbeat round that carried that commit to it, 0 until then
	departTicks int

	state         ProgressState
	match, next   Index
	paused        bool // Probe: wait for an answer
	loading       LoadRequest
	commitSent    Index // highest commit index sent with AppendEntries
	lazyCommit    bool  // as it said last (lazy_commit.go)
	readIndex     Index // a read of the member waits for this commit
	stalledTicks  int   // ticks without an acknowledgement while something is in flight
	snapshot      Index // SnapshotTransfer: delivered up to here, 0 until then
	snapshotTicks int   // ticks since it was delivered

	inflight      []inflightAppend
	inflightBytes int

	silentTicks int    // ticks since a message of the member last came
	activeTicks int    // ticks for which it has been active without a break
	heard       bool   // a message of it has come in this term
	noRoom      bool   // its disk is nearly full, as its last HeartbeatReply said
	sentRound   uint64 // last round whose echo it was asked for
	ackedRound  uint64 // highest round it has acknowledged
	ackOrder    int    // how many had done so before
}

// inflightAppend is one AppendEntries that isn't acknowledged yet.
type inflightAppend struct {
	last  Index
	bytes int
}

func (p *progress) tick(electionTicks int) {
	p.silentTicks++
	if !p.heard || p.silentTicks >= electionTicks {
		p.activeTicks = 0
	} else {
		p.activeTicks++
	}
	if len(p.inflight) > 0 {
		p.stalledTicks++
	}
}

// active reports whether a message of the member came within an election timeout, or
// replication to it began within one.
func (p *progress) active(electionTicks int) bool { return p.silentTicks < electionTicks }

func (p *progress) heardFrom() { p.silentTicks, p.heard = 0, true }

// probe goes back to one message at a time, from next on.
func (p *progress) probe(next Index) {
	p.state, p.next, p.paused = Probe, max(next, p.match+1), false
	p.inflight, p.inflightBytes, p.stalledTicks, p.snapshot = nil, 0, 0, 0
}

// startPipeline starts optimistic replication after match.
func (p *progress) startPipeline() {
	p.probe(p.match + 1)
	p.state = Replicate
}

// sent notes a message with entries up to last.
func (p *progress) sent(last Index, bytes int) {
	if len(p.inflight) == 0 {
		p.stalledTicks = 0
	}
	p.inflight = append(p.inflight, inflightAppend{last, bytes})
	p.inflightBytes += bytes
	p.next = last + 1
}

// full reports whether the pipeline takes no more.
func (p *progress) full(c *Config) bool {
	return len(p.inflight) >= c.InflightMessagesMax || p.inflightBytes >= c.InflightBytesMax
}

// acknowledge notes that everything up to match arrived.
func (p *progress) acknowledge(match Index) {
	if match > p.match {
		p.stalledTicks = 0
	}
	p.match = max(p.match, match)
	p.next = max(p.next, p.match+1)
	k := 0
	for k < len(p.inflight) && p.inflight[k].last <= match {
		p.inflightBytes -= p.inflight[k].bytes
		k++
	}
	p.inflight = p.inflight[k:]
}

// syncProgress follows a change of the configuration. A member that was removed
// gets the log until it has acknowledged the configuration without it and the
// commit of that, or for two election timeouts. Otherwise it would never learn why
// no member sends it anything.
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

// syncMember makes or updates the progress of one member. Another incarnation,
// or a member that left and is back, starts from nothing: its disk need not hold
// what the old one acknowledged.
func (n *Node) syncMember(m Member) {
	l := n.leaderState
	k, ok := l.search(m.ID)
	if ok {
		p := l.progress[k]
		rebound := p.incarnation != 0 && p.incarnation != m.Incarnation
		if !p.departing && !rebound {
			p.voter, p.incarnation = m.votes(), m.Incarnation
			return
		}
		l.progress = slices.Delete(l.progress, k, k+1)
	}
	p := &progress{id: m.ID, incarnation: m.Incarnation, voter: m.votes(), next: n.log.last() + 1}
	l.progress = slices.Insert(l.progress, k, p)
}

// matchOf returns up to where a member holds this log durably: nothing if its
// disk has forgotten.
func (n *Node) matchOf(id NodeID) Index {
	if n.peerMarks.rolledBack(id) {
		return 0
	}
	return n.acknowledgedBy(id)
}

// acknowledgedBy returns up to where a member has once held this log durably.
func (n *Node) acknowledgedBy(id NodeID) Index {
	if id == n.cfg.ID {
		return n.writer.persisted // the leader's own entries count only once they are durable
	}
	if p := n.leaderState.find(id); p != nil {
		return p.match
	}
	return 0
}

// mostUpToDate returns the incoming voter that has been heard of, fits and holds most of the
// log, the lowest id among equals; nil if there is none.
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
