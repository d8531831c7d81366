package raft

import (
	"slices"
	"sort"
)

// Epoch identifies one run of a member's process, from start to exit, and records the durable term
// and last index that the process found at startup. Every message carries its sender's Epoch. From
// any single message, a peer can therefore detect that the sender's disk was rolled back, that is,
// replaced with an older copy.
//
// Nonce is zero in messages that the local driver creates, and in those from a member whose
// Config.Nonce is 0. Such messages are not checked.
type Epoch struct {
	// Boot counts the member's starts, from 1. The driver persists it before sending any message.
	Boot uint64
	// Nonce is chosen at random at startup. A rolled-back disk repeats boot numbers, so two runs
	// can have the same Boot, but they have different nonces.
	Nonce uint64
	// Term and Last are the durable term and last log index at startup.
	Term Term
	Last Index
}

// HighWaterMark is a high-water mark of a peer's durable state: the highest term and log index that the
// peer has reported as durable. The peer's votes and acknowledgements depend on that state. If the
// peer later starts with less, its disk has lost data, and the peer must not count toward any
// quorum (docs/reference/log-format.md, recovery step 11).
type HighWaterMark struct {
	ID          NodeID
	Incarnation Incarnation
	// Boot and Nonce identify the latest known run of the peer's process (see [Epoch]). Nonce is set to 0 when
	// the peer's disk is found to have been replaced with an older copy. From then on, the peer is rejected
	// for as long as it uses that disk.
	Boot, Nonce uint64
	// Term is the highest term known to be durable on the peer.
	Term Term
	// Match is the highest index that the peer reported as durable in Term.
	Match Index
}

// Contradicts reports whether l, a run of the peer's process on the disk that p describes, is neither the
// recorded run nor a later run that started with all of the recorded state.
//
// Indexes are compared only if the terms are equal. Within a term, a member never truncates entries that it
// has acknowledged to that term's leader, but the leader of a later term may legitimately shorten the
// member's log.
func (p *HighWaterMark) Contradicts(l Epoch) bool {
	if l.Boot <= p.Boot {
		return l.Boot < p.Boot || l.Nonce != p.Nonce
	}
	return l.Term < p.Term || l.Term == p.Term && l.Last < p.Match
}

// peerMarks records, for each peer, the highest term and log index known to be durable on that peer. The list
// is sorted by ID.
type peerMarks struct {
	list []HighWaterMark
	// changes counts all modifications of list, and urgentChanges counts those that the driver
	// should persist immediately (see Node.HighWaterMarks).
	urgentChanges, changes uint64
}

func (s *peerMarks) search(id NodeID) (int, bool) {
	k := sort.Search(len(s.list), func(k int) bool { return s.list[k].ID >= id })
	return k, k < len(s.list) && s.list[k].ID == id
}

func (s *peerMarks) find(id NodeID) *HighWaterMark {
	if k, ok := s.search(id); ok {
		return &s.list[k]
	}
	return nil
}

// rolledBack reports whether the peer's disk is known to have been rolled back.
func (s *peerMarks) rolledBack(id NodeID) bool {
	p := s.find(id)
	return p != nil && p.Nonce == 0
}

// load restores the HighWaterMarks that the driver persisted in an earlier run. It skips any mark for `own`, this
// member's ID. The driver stores such a mark only to remember that a peer has rejected this member's disk.
func (s *peerMarks) load(stored []HighWaterMark, own NodeID) {
	for _, p := range stored {
		if p.ID == own {
			continue
		}
		if k, ok := s.search(p.ID); !ok {
			s.list = slices.Insert(s.list, k, p)
		}
	}
}

// checkEpoch reports whether to accept m. It detects a rollback of the sender's disk by comparing the sender's
// state at startup (m.Epoch) with the high-water mark of its durable state ([HighWaterMark]). It also updates the
// mark. The caller has already verified the sender's disk ID.
//
// Either of two observations proves a rollback: two different runs of the sender's process have the same boot
// number, or a later run started with less durable state than the mark shows. A message from an earlier run
// is rejected too, but it proves nothing, because it may merely be delayed.
func (n *Node) checkEpoch(m *Message) bool {
	if m.Epoch.Nonce == 0 {
		return true
	}
	if _, ok := n.config().Find(m.From); !ok {
		return true
	}
	k, ok := n.identity.peerMarks.search(m.From)
	if !ok {
		n.identity.peerMarks.list = slices.Insert(n.identity.peerMarks.list, k, HighWaterMark{ID: m.From})
	}
	p := &n.identity.peerMarks.list[k]
	switch {
	case p.Incarnation != m.Incarnation:
		*p = HighWaterMark{ID: m.From, Incarnation: m.Incarnation, Boot: m.Epoch.Boot, Nonce: m.Epoch.Nonce, Term: m.Epoch.Term}
		n.identity.peerMarks.noteUrgentChange()
	case p.Nonce == 0 || m.Epoch.Boot < p.Boot:
		return false
	case p.Contradicts(m.Epoch):
		p.Nonce = 0
		n.identity.peerMarks.noteUrgentChange()
		n.event(EventMemberLostState, ReasonStateLost, m.From, p.Match)
		return false
	case m.Epoch.Boot > p.Boot:
		p.Boot, p.Nonce = m.Epoch.Boot, m.Epoch.Nonce
		n.identity.peerMarks.raise(p, m.Epoch.Term, 0)
		n.identity.peerMarks.noteUrgentChange()
	}
	n.identity.peerMarks.observe(p, m)
	return true
}

// observe updates p, the record of the sender's durable state, with the term and log index that the message m
// proves to be durable on the sender.
//
// Unsynced messages prove nothing. Nor do pre-vote requests and grants, whose term is only proposed. A follower's
// acknowledgement proves its match index. A leader sends no acknowledgements, so it reports its own
// durable index (Message.LeaderDurableIndex). The entries that a leader sends prove nothing, because it sends them
// before they are durable.
func (s *peerMarks) observe(p *HighWaterMark, m *Message) {
	switch {
	case m.Unsynced:
	case m.Type == RequestPreVote, m.Type == RequestPreVoteReply && !m.Reject:
	case m.acknowledgesEntries():
		s.raise(p, m.Term, m.Match)
	case m.Type == AppendEntries, m.Type == Heartbeat:
		s.raise(p, m.Term, m.LeaderDurableIndex())
	default:
		s.raise(p, m.Term, 0)
	}
}

func (s *peerMarks) raise(p *HighWaterMark, term Term, match Index) {
	switch {
	case term > p.Term:
		p.Term, p.Match = term, match
		s.noteUrgentChange()
	case term == p.Term && match > p.Match:
		p.Match = match
		s.changes++
	}
}

func (s *peerMarks) noteUrgentChange() {
	s.urgentChanges++
	s.changes++
}

// pruneHighWaterMarks discards the records of durable state ([HighWaterMark]) of removed members, whose IDs may be
// reused with new disks. A record is kept until the removal is committed, because an uncommitted removal can
// still be truncated.
func (n *Node) pruneHighWaterMarks() {
	before := len(n.identity.peerMarks.list)
	n.identity.peerMarks.list = slices.DeleteFunc(n.identity.peerMarks.list, func(p HighWaterMark) bool { return !n.configs.containsMember(p.ID, n.log.commit) })
	if len(n.identity.peerMarks.list) != before {
		n.identity.peerMarks.noteUrgentChange()
	}
}

// HighWaterMarks returns, for each peer, the highest term and log index known to be durable on that peer. The
// driver persists the list, and passes it back in DiskState.Peers after a restart. The two counters tell the
// driver when to write:
//   - changes increases with every modification of the list.
//   - urgentChanges increases with those that should be persisted immediately, such as a peer's
//     restart, a new term or a peer's loss of data.
func (n *Node) HighWaterMarks() (list []HighWaterMark, urgentChanges, changes uint64) {
	return slices.Clone(n.identity.peerMarks.list), n.identity.peerMarks.urgentChanges, n.identity.peerMarks.changes
}

// HighWaterMarkChanges returns the two counters that increase when the list of [Node.HighWaterMarks] changes. It lets the
// driver check for changes without copying the list.
func (n *Node) HighWaterMarkChanges() (urgentChanges, changes uint64) {
	return n.identity.peerMarks.urgentChanges, n.identity.peerMarks.changes
}

// Announce sends this member's boot number and startup state (its [Epoch]) to the given peer, or to all
// peers if the ID is 0. A peer that has recorded the Epoch can detect if this member later starts from an
// older copy of its disk.
func (n *Node) Announce(to NodeID) {
	if n.identity.epoch.Nonce == 0 || n.halted() {
		return
	}
	for _, m := range n.config().Members {
		if m.ID != n.cfg.ID && (to == 0 || to == m.ID) {
			n.sendInTerm(Message{Type: Announce, To: m.ID})
		}
	}
}

// Fence is the payload of a Disown message, which tells the recipient that its disk appears to have been
// replaced with an older copy, and that the sender therefore rejects its messages.
type Fence struct {
	// Nonce identifies the run of the recipient's process that is rejected (see [Epoch]).
	Nonce uint64
	// Mark is the sender's record of the durable state that the recipient once had.
	Mark HighWaterMark
}

// disown drops a message whose sender appears to be running on an older copy of its disk (see checkEpoch), and
// responds with a Disown message, which tells that peer to halt. If the dropped message was merely delayed
// from an earlier run of the peer's process, the current run has a different nonce and ignores the response.
func (n *Node) disown(m *Message) {
	n.drop(m, ReasonStateLost)
	n.sendInTerm(Message{Type: Disown, To: m.From, Fence: &Fence{Nonce: m.Epoch.Nonce, Mark: *n.identity.peerMarks.find(m.From)}})
}

// onDisown halts this member, because a peer has evidence that this member's disk was rolled back.
// The member may have lost votes or acknowledged entries, so it must not send or accept further
// messages. Output.Fenced tells the driver to shut it down. A Disown for another run or disk is
// ignored.
func (n *Node) onDisown(m *Message) {
	mark := m.Fence.Mark
	if m.Fence.Nonce != n.identity.epoch.Nonce || n.identity.epoch.Nonce == 0 || mark.ID != n.cfg.ID || mark.Incarnation != n.cfg.Incarnation {
		n.drop(m, ReasonStale)
		return
	}
	n.identity.fence = &FenceNotice{By: m.From, Mark: mark, Epoch: n.identity.epoch}
	n.out.Fenced = n.identity.fence
	if n.role != Follower {
		n.becomeFollower(n.term, 0, ReasonStateLost, m.From)
	}
	n.setLeader(0)
	n.event(EventDisowned, ReasonStateLost, m.From, mark.Match)
}

// FenceNotice tells the driver that a peer has found this member's disk to be rolled back, that is, to lack
// state that it once held. The driver must shut the member down, and must not restart it from the same data.
type FenceNotice struct {
	// By is the peer that detected the rollback.
	By NodeID
	// Mark is that peer's record of the durable state that this member once had.
	Mark HighWaterMark
	// Epoch holds the state with which this member actually started.
	Epoch Epoch
}

// Epoch returns the identity of the current run of this member's process.
func (n *Node) Epoch() Epoch { return n.identity.epoch }

// screenSender checks that the sender of m can be trusted, and reports whether the caller should continue to
// process m. It rejects m if the sender belongs to another cluster history (ext_lineage.go), or if the sender's
// disk was wiped (ext_incarnation.go) or replaced with an older copy. It also consumes Announce and
// Disown messages, which exist only to detect such older copies.
func (n *Node) screenSender(m *Message) bool {
	if n.otherLineage(m) {
		n.drop(m, ReasonOtherLineage)
		return false
	}
	if m.Type == Disown {
		// A Disown message says that this member's own disk was replaced with an older copy. The sender's
		// disk is not checked, because the message only passes on evidence about this member.
		n.onDisown(m)
		return false
	}
	// Check that the sender has the disk (incarnation) recorded for its ID. A leader's message is accepted
	// even if the disk differs: a quorum elected that leader, possibly under a configuration that this member
	// has not received yet.
	switch accepted := n.acceptsIncarnation(m.From, m.Incarnation); {
	case !accepted && !m.Type.fromLeader() && !n.mayBeRebound(m):
		n.onWrongIncarnation(m)
		return false
	case accepted && !n.checkEpoch(m):
		n.disown(m)
		return false
	}
	return m.Type != Announce // an Announce needs nothing beyond checkEpoch above
}

// firstReadSeq returns the sequence number after which a process numbers its reads. A rolled-back disk repeats boot
// numbers, so the upper half comes from the nonce. Otherwise a delayed response to another process could confirm a read.
func firstReadSeq(nonce uint64) uint64 { return nonce >> 33 << 32 }

// announceLoss is called for a heartbeat whose commit index is beyond this log, which means that this disk has lost
// acknowledged entries. If the log doesn't list the leader, as when the log is empty, the leader has received no
// Announce, and would never notice.
func (n *Node) announceLoss(leader NodeID) {
	if _, listed := n.config().Find(leader); !listed {
		n.sendInTerm(Message{Type: Announce, To: leader})
	}
}
