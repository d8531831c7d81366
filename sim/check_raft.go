package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// elections records all votes and leaders of a run. It checks R1 (each term has at most one leader, elected by the
// durable votes of a quorum), R2 (a member casts one durable vote per term, across restarts), R5 (a leader has all
// entries committed in earlier terms) and V3 (only a candidate starts a term).
type elections struct {
	w           *World
	leaders     map[raft.Term]raft.NodeID
	votes       map[ballot]raft.NodeID
	knownCommit map[ballot]raft.Index // the highest commit index that the voter could know from peers when it voted
	newest      raft.Term             // the highest term that has had a leader
	since       int64                 // when the leader of that term was elected, µs
	opened      raft.Term             // the highest term that has had a candidate
}

type ballot struct {
	voter raft.NodeID
	disk  int // which of the voter's successive disks stores the vote (see diskHistory)
	term  raft.Term
}

func (ck *nodeChecker) ballot(term raft.Term) ballot {
	return ballot{voter: ck.n.id, disk: len(ck.disks.lost), term: term}
}

// ballotFor finds the voter's durable vote for the candidate in the given term, and reports whether there is one. If
// the voter's disk was replaced, the vote may be on an earlier disk, so ballotFor searches all of the voter's disks,
// newest first. If c ties the voter to one disk, only a vote on that disk counts.
func (e *elections) ballotFor(candidate *Node, term raft.Term, voter *Node, c *raft.Configuration) (ballot, bool) {
	for b := voter.checker.ballot(term); b.disk >= 0; b.disk-- {
		if e.votes[b] == candidate.id && voter.checker.accepted(c, b.disk) {
			return b, true
		}
	}
	return ballot{}, false
}

func newElections(w *World) *elections {
	return &elections{w: w, leaders: map[raft.Term]raft.NodeID{}, votes: map[ballot]raft.NodeID{}, knownCommit: map[ballot]raft.Index{}}
}

// leads records and checks the election of n as the leader of term.
func (e *elections) leads(n *Node, term raft.Term) {
	e.endIfElectionForks(n, term)
	if other, ok := e.leaders[term]; ok && other != n.id {
		e.w.unsafe("R1 election safety", uint8(n.id), "n%d and n%d are both leaders of term %d", other, n.id, term)
	}
	if _, again := e.leaders[term]; !again {
		e.leaders[term] = n.id
		e.w.count.add(CountLeaderChanges)
	}
	e.checkVotes(n, term)
	e.checkFoundingVotes(n, term)
	if term > e.newest {
		e.newest, e.since = term, e.w.now
	}
	e.w.trace.line(e.w.now, eventRole, uint8(n.id), "leads in term %d", term)
	e.checkLeaderCompleteness(n, term)
}

// checkLeaderCompleteness checks the Leader Completeness property (Raft §5.4; R5) for a new leader. The leader must
// have the entries that were known to be committed in an earlier term. It may lack other committed entries: while
// its votes were delayed, a leader of a later term may have committed more.
func (e *elections) checkLeaderCompleteness(n *Node, term raft.Term) {
	log := e.w.oracle.log
	for i := len(log); i > 0; i-- {
		if log[i-1].commitTerm >= term {
			continue
		}
		id := raft.EntryID{Index: raft.Index(i), Term: log[i-1].term}
		if !holdsEntry(raftOf(n.rep), id) {
			e.w.unsafe("R5 leader completeness", uint8(n.id), "the leader of term %d lacks the committed entry %v", term, id)
		}
		return
	}
}

// voted records a durable vote, and checks that the member has not voted for another candidate in that term (R2).
func (e *elections) voted(n *Node, hard raft.HardState) {
	if hard.Vote == 0 {
		return
	}
	b := n.checker.ballot(hard.Term)
	if before, ok := e.votes[b]; ok && before != hard.Vote {
		e.w.unsafe("R2 one vote a term", uint8(n.id), "voted for n%d and n%d in term %d", before, hard.Vote, hard.Term)
	}
	e.votes[b] = hard.Vote
}

// checkVotes checks the condition on which Election Safety (property R1) depends: a quorum of the new
// leader's configuration (both halves, if it is joint) has durably voted for it. A member can win an
// election and append a configuration while processing one batch of events, so the configurations before
// and after that batch are both accepted.
func (e *elections) checkVotes(n *Node, term raft.Term) {
	before, now := n.config0, raftOf(n.rep).Status().Config.Config
	elected := func(c *raft.Configuration) bool {
		return e.w.quorum(c, func(m *Node) bool { _, voted := e.ballotFor(n, term, m, c); return voted })
	}
	if !elected(&before) && !elected(&now) {
		e.w.unsafe("R1 leaders are elected by a quorum", uint8(n.id), "n%d is the leader of term %d without the votes of a quorum of %v", n.id, term, now)
	}
}

// began checks that terms don't grow needlessly (property V3): no member's term is higher than the
// highest term that has had a candidate. A member becomes a candidate after it has won a pre-vote or has
// received TimeoutNow. Pre-vote requests never raise a term, however often a partitioned member sends
// them.
func (e *elections) began(n *Node, events []raft.Event, term raft.Term) {
	for i := range events {
		if events[i].Kind == raft.EventBecameCandidate {
			e.opened = max(e.opened, events[i].Term)
		}
	}
	if term > e.opened {
		e.w.unsafe("V3 terms begin with a candidate", uint8(n.id), "n%d is in term %d, but no member has campaigned in a term above %d", n.id, term, e.opened)
	}
}

// promiseBytesMax is an upper bound on the frame size of votes and acknowledgements. checkPromise skips larger
// frames.
const promiseBytesMax = 256

// checkPromise checks that a term, vote or acknowledgement of entries is durable before the member sends
// it (properties R2 and R7). It compares the outgoing frame with ck.shadow, the simulator's own record of
// the member's durable state, and so detects a violation even if no crash follows.
func (ck *nodeChecker) checkPromise(to raft.NodeID, frame []byte) {
	n := ck.n
	if len(frame) > promiseBytesMax || transport.Kind(frame[4]) != transport.KindRaft {
		return
	}
	m, err := transport.DecodeMessage(frame[transport.FrameHeaderBytes:])
	if err != nil {
		n.w.unsafe("S2 members speak the protocol", uint8(n.id), "undecodable message: %v", err)
	}
	if m.Unsynced {
		// The message promises nothing. It stays out of noteAnswer's record, so checkAnswers fails if the leader counts it.
		n.w.count.add("unsynced messages")
		return
	}
	ck.noteAnswer(&m, to, frame)
	prospective := m.Type == raft.RequestPreVote || m.Type == raft.RequestPreVoteReply
	if !prospective && m.Term > ck.shadow.hard.Term {
		n.w.unsafe("R2 a term is durable before it is sent", uint8(n.id), "%v to n%d in term %d, but the durable state is %s", m.Type, to, m.Term, ck.shadow.text())
	}
	switch m.Type {
	case raft.RequestVote:
		ck.checkVoteDurable(&m, n.id)
	case raft.RequestVoteReply:
		if !m.Reject {
			ck.checkVoteDurable(&m, to)
		}
	case raft.AppendEntriesReply:
		if !m.Reject && m.Match > ck.shadow.last() {
			n.w.unsafe("R7 acknowledged entries are durable", uint8(n.id), "acknowledges index %d to n%d, but the durable state is %s", m.Match, to, ck.shadow.text())
		}
		ck.checkSameEntry(&m, to)
	case raft.TimeoutNow:
		ck.checkTimeoutNow(&m, to)
	}
}

// checkTimeoutNow checks that a leader sends TimeoutNow only to a member that has the leader's whole log. A target
// with a shorter log could depose the leader and then lose the election (thesis §3.10; property V1, liveness). The
// check is skipped if the leader has just aborted the transfer, because it may have appended entries since it queued
// the message. It is also skipped if the target is damaged or permanently out, or is in a later term and so will
// ignore the message.
func (ck *nodeChecker) checkTimeoutNow(m *raft.Message, to raft.NodeID) {
	n := ck.n
	node, other := raftOf(n.rep), n.w.node(to)
	if node.Role() != raft.Leader || node.Term() != m.Term || other == nil || other.outForGood() || other.damage.present || ck.aborted || other.checker.shadow.hard.Term > m.Term {
		return
	}
	if last := endOf(node); !other.checker.heldDurably(&n.config0, last) {
		n.w.fail(Stuck, "V1 a member that is to take over can win", uint8(n.id), "n%d is sent TimeoutNow in term %d with only %s; the leader's log ends at %v",
			to, m.Term, other.checker.shadow.text(), last)
	}
}

func (ck *nodeChecker) checkVoteDurable(m *raft.Message, candidate raft.NodeID) {
	h := ck.shadow.hard
	if h.Term > m.Term || h.Term == m.Term && h.Vote == candidate {
		return
	}
	ck.n.w.unsafe("R2 a vote is durable before it is sent", uint8(ck.n.id), "%v carries a vote for n%d in term %d, but the durable state is %s",
		m.Type, candidate, m.Term, ck.shadow.text())
}

// checkSameEntry checks that the durable entry at an acknowledged index is the entry that the member means to
// acknowledge, and not a conflicting entry that has yet to be overwritten (R7).
func (ck *nodeChecker) checkSameEntry(m *raft.Message, to raft.NodeID) {
	n := ck.n
	node := raftOf(n.rep)
	if m.Reject || node.Term() != m.Term {
		return
	}
	if term, ok := termAt(node, m.Match); ok && !ck.shadow.holds(raft.EntryID{Index: m.Match, Term: term}) {
		n.w.unsafe("R7 acknowledged entries are durable", uint8(n.id), "acknowledges %d@%d to n%d, but a different entry is durable: %s",
			m.Match, term, to, ck.shadow.text())
	}
}

// entryOrigin holds the properties that, by Log Matching (Raft §5.3), all entries with the same index and term
// share. prev is the term of the preceding entry.
type entryOrigin struct {
	prev raft.Term
	crc  uint32
	kind raft.EntryType
	at   int64 // when any member first wrote the entry, µs
}

// truncatedAsFollower reports whether a write's truncation precedes the write's term. A member with a full disk can win
// an election while a truncation waits. The write then holds an earlier leader's entry at that index, and the disk has no
// entry of the new term yet.
func (ck *nodeChecker) truncatedAsFollower(p *raft.Persist) bool {
	term := p.HardState.Term
	return len(p.Entries) > 0 && p.Entries[0].Index == p.Truncate && p.Entries[0].Term < term && ck.shadow.end().Term < term
}

// checkWrites checks writes to a member's log before they are durable. It checks R3 (a leader never truncates its
// log) and R4 (Log Matching: entries with the same index and term are equal and follow entries of the same term, so
// by induction all earlier entries are equal too).
func (ck *nodeChecker) checkWrites(writes []*raft.Persist) {
	n := ck.n
	w := n.w
	for _, p := range writes {
		if p.Truncate != 0 && w.elected.leaders[p.HardState.Term] == n.id && !ck.truncatedAsFollower(p) {
			w.unsafe("R3 leader append-only", uint8(n.id), "leader of term %d truncates from %d", p.HardState.Term, p.Truncate)
		}
		for i := range p.Entries {
			prev, known := ck.termBefore(p, i)
			ck.checkMatching(&p.Entries[i], prev, known)
			ck.checkAwaitsLineage(&p.Entries[i])
		}
	}
}

// termBefore returns the term of the entry that precedes p.Entries[i], and whether that term is known.
// The term is unknown if the entry is in another write that is not durable yet.
func (ck *nodeChecker) termBefore(p *raft.Persist, i int) (raft.Term, bool) {
	if i > 0 {
		return p.Entries[i-1].Term, true
	}
	before := p.Entries[0].Index - 1
	switch s := &ck.shadow; {
	case p.Reset != nil && p.Reset.Last.Index == before:
		return p.Reset.Last.Term, true
	case before == s.base.Index:
		return s.base.Term, true
	case before > s.base.Index && before <= s.last():
		return s.log[before-s.base.Index-1].term, true
	}
	return 0, false
}

func (ck *nodeChecker) checkMatching(e *raft.Entry, prev raft.Term, known bool) {
	n := ck.n
	seen := n.w.oracle.entries
	if raft.EntryCRC(*e) != e.CRC {
		n.w.unsafe("S2 entries keep their content", uint8(n.id), "entry %v does not match its CRC", e.ID())
	}
	o, ok := seen[e.ID()]
	if !ok {
		if known {
			seen[e.ID()] = entryOrigin{prev: prev, crc: e.CRC, kind: e.Type, at: n.w.now}
		}
		return
	}
	if o.crc != e.CRC || known && o.prev != prev {
		n.w.unsafe("R4 log matching", uint8(n.id), "entry %v: CRC %08x after term %d, but on another member %08x after term %d", e.ID(), e.CRC, prev, o.crc, o.prev)
	}
}

// checkCommitted checks that when a leader advances its commit index, the entry is durable on a
// majority, or on a majority of each half of a joint configuration (property R7). A member doesn't count
// if the leader knew that the member had lost durable state, whatever the member had acknowledged
// before.
func (ck *nodeChecker) checkCommitted(commit raft.Index) {
	n := ck.n
	node := raftOf(n.rep)
	term, ok := termAt(node, commit)
	if !ok {
		return // the entry is compacted; it was checked when it was committed
	}
	id := raft.EntryID{Index: commit, Term: term}
	if led := n.last.role == raft.Leader && n.last.term == node.Term(); led && term != node.Term() {
		n.w.unsafe("R5 leaders commit by counting in their own term only", uint8(n.id), "leader of term %d commits up to %v (§5.4.2, Figure 8)", node.Term(), id)
	}
	if o := n.w.oracle; commit > o.newestCommit.Index {
		o.newestCommit = id
	}
	durable := func(c *raft.Configuration) bool {
		return n.w.quorum(c, func(o *Node) bool { return o.checker.heldDurably(c, id) && !slices.Contains(ck.disowns, o.id) })
	}
	if durable(&n.config0) {
		return
	}
	// The leader may have changed its configuration in the same batch of events, so try the new
	// configuration too.
	now := node.Status().Config.Config
	if !durable(&now) {
		n.w.unsafe("R7 committed is durable", uint8(n.id), "leader of term %d commits %v in %v (%v before); durable: %s",
			node.Term(), id, now, n.config0, n.w.durableText(&now))
	}
}

// noteDisowned records the peers that this member knows to have lost durable state, so that
// checkCommitted doesn't count them toward a quorum. The list applies only from the member's next batch
// of events, because in the current batch the member may have committed before it learned of the loss.
func (ck *nodeChecker) noteDisowned(node *raft.Node) {
	ck.disowns = ck.disowns[:0]
	if !ck.n.w.restored {
		return
	}
	marks, _, _ := node.HighWaterMarks()
	for _, m := range marks {
		if m.Nonce == 0 {
			ck.disowns = append(ck.disowns, m.ID)
		}
	}
}

// quorum reports whether the predicate holds for a majority of c's voters. A joint configuration needs a
// majority of each half.
func (w *World) quorum(c *raft.Configuration, has func(*Node) bool) bool {
	return w.majority(c, false, has) && w.majority(c, true, has)
}

// majority reports whether the predicate holds for a majority of c's new voters, or of its old voters if old is
// set. The result is true for an empty set, such as the old voters of a configuration that is not joint.
func (w *World) majority(c *raft.Configuration, old bool, has func(*Node) bool) bool {
	voters, held := 0, 0
	for i := range c.Members {
		m := &c.Members[i]
		if old && !m.OldVoter || !old && !m.Voter {
			continue
		}
		voters++
		if node := w.node(m.ID); node != nil && has(node) {
			held++
		}
	}
	return voters == 0 || held > voters/2
}

func (w *World) durableText(c *raft.Configuration) string {
	text := ""
	for _, m := range c.Members {
		if node := w.node(m.ID); node != nil {
			text += " n" + m.ID.String() + ": " + node.checker.shadow.text()
		}
	}
	return text
}

// checkSynced checks that when the WAL reports a write as durable, the simulated disk has no unsynced
// part of that write (a basis of property R7). The other checks trust the WAL's report, so it is
// verified at once, and not only after a power loss.
func (ck *nodeChecker) checkSynced(write raft.Write) {
	n := ck.n
	if n.w.plan.unsynced() {
		return
	}
	for _, name := range n.disk.written {
		if left := n.fs.Unsynced(name); left > 0 {
			n.w.unsafe("R7 durable is synced", uint8(n.id), "n%d's log reports write %d as durable; a power loss could still lose %d writes or directory entries of %s", n.id, write, left, name)
		}
	}
}

// countLate updates the coverage counters for stale responses in the batch of a leader or candidate: responses from
// an earlier term, and votes that were meant for another candidate. It reports whether a leader receives an append
// or heartbeat response from an earlier term.
func (ck *nodeChecker) countLate(batch []replica.Event) (late bool) {
	n := ck.n
	node := raftOf(n.rep)
	if node.Role() == raft.Follower {
		return false
	}
	for _, ev := range batch {
		m := replica.MessageOf(ev)
		if m == nil {
			continue
		}
		if m.To != n.id {
			ck.countMisdelivered(node, m)
			continue
		}
		if m.Term >= node.Term() {
			continue
		}
		switch m.Type {
		case raft.AppendEntriesReply, raft.HeartbeatReply:
			late = late || node.Role() == raft.Leader
			if !late || n.w.elected.leaders[m.Term] != n.id {
				continue
			}
			n.w.count.add("replies to an earlier leadership")
			if ck.cutIn > m.Term {
				n.w.count.add("replies from before the leader's log was cut")
			}
		case raft.RequestVoteReply:
			if node.Role() == raft.Candidate && !m.Reject {
				n.w.count.add("votes of an earlier election")
			}
		}
	}
	return late
}

// countMisdelivered counts the misdelivered votes and pre-votes that this candidate could mistake for its own.
func (ck *nodeChecker) countMisdelivered(node *raft.Node, m *raft.Message) {
	switch {
	case m.Reject:
	case m.Type == raft.RequestVoteReply && node.Role() == raft.Candidate && m.Term == node.Term():
		ck.n.w.count.add("votes for a rival")
	case m.Type == raft.RequestPreVoteReply && node.Role() == raft.PreCandidate && m.Term == node.Term()+1:
		ck.n.w.count.add("pre-votes for a rival")
	}
}

// checkAnswers checks that a leader counts only responses from its current term. For each follower, the recorded
// match index and heartbeat round must not exceed what the follower has acknowledged in that term. Commits (property
// R7) depend on the index, and linearizable reads (C1) on the round. A response from an earlier term proves nothing:
// either log may have been truncated since, and the follower may have followed other leaders.
func (ck *nodeChecker) checkAnswers(term raft.Term) {
	n := ck.n
	for _, p := range raftOf(n.rep).Status().Progress {
		a := n.w.node(p.ID).checker.answered[n.id]
		switch {
		case a.term > term:
			continue // the follower has moved to a later term, and only its latest term is recorded
		case a.term < term:
			a = answers{}
		}
		if p.Match > a.match || p.Round > a.round {
			n.w.unsafe("R7 a leader counts answers of its own term", uint8(n.id),
				"the leader of term %d counts n%d at match index %d and heartbeat round %d; in this term that member has acknowledged index %d and round %d",
				term, p.ID, p.Match, p.Round, a.match, a.round)
		}
	}
}

// checkPreVotes checks that a member that claims to have won a pre-vote was really granted pre-votes by
// a quorum (part of property V3).
func (ck *nodeChecker) checkPreVotes(trace []raft.Event) {
	n := ck.n
	for i := range trace {
		ev := &trace[i]
		if ev.Kind != raft.EventBecameCandidate || ev.Reason != raft.ReasonPreVoteWon {
			continue
		}
		before, now := n.config0, raftOf(n.rep).Status().Config.Config
		would := func(m *Node) bool { return m == n || m.checker.answered[n.id].preVote >= ev.Term }
		if !n.w.quorum(&before, would) && !n.w.quorum(&now, would) {
			n.w.unsafe("V3 a candidate has the pre-votes of a quorum", uint8(n.id), "n%d campaigns in term %d without the pre-votes of a quorum of %v", n.id, ev.Term, now)
		}
		n.w.count.add("pre-votes compared")
	}
}

// countSuccession updates the coverage counters for early elections. When the leader's connections close, followers
// assume that its process has exited, and campaign without waiting for the election timeout.
func (ck *nodeChecker) countSuccession(trace []raft.Event) {
	n := ck.n
	for i := range trace {
		switch ev := &trace[i]; {
		case ev.Kind == raft.EventBecamePreCandidate && ev.Reason == raft.ReasonPeerClosed:
			n.w.count.add("campaigns right after a leader's end")
			if i > 0 && trace[i-1].Kind == raft.EventPreVoteRefused {
				n.w.count.add("turns taken over from a shorter log")
			}
		case ev.Kind == raft.EventPreVoteGranted && i > 1 && trace[i-2].Kind == raft.EventPeerClosed:
			n.w.count.add("pre-votes granted after a refusal") // trace[i-1] is EventLeaderLost
		case ev.Kind == raft.EventVoteGranted && i > 2 && trace[i-3].Kind == raft.EventPeerClosed:
			n.w.count.add("votes granted after a refusal") // after EventLeaderLost and EventTermAdvanced
		}
	}
}

// checkMonotonic checks that, within one run of a member's process, the term and commit index never
// decrease, and applied ≤ commit (property R8). If a leader has advanced its commit index, it also calls
// checkCommitted. It is called after each batch of events that the Raft node processes.
func (ck *nodeChecker) checkMonotonic(term raft.Term, commit raft.Index) {
	n := ck.n
	w := n.w
	if term < n.last.term || commit < n.last.commit {
		w.unsafe("R8 term and commit never fall", uint8(n.id), "term %d → %d, commit %d → %d", n.last.term, term, n.last.commit, commit)
	}
	if n.last.applied > uint64(commit) {
		w.unsafe("R8 applied ≤ commit", uint8(n.id), "applied %d, commit %d", n.last.applied, commit)
	}
	if commit > n.last.commit {
		w.trace.mark(w.now, eventCommit, uint8(n.id), uint64(commit), uint64(term), 0)
		if raftOf(n.rep).Role() == raft.Leader {
			ck.checkCommitted(commit)
		}
	}
}

// termOfLeaderHeard returns a candidate's term if the batch has a message from that term's leader that must make the
// candidate a follower. It returns 0 if there is no such message, or if the member is not a candidate.
func (ck *nodeChecker) termOfLeaderHeard(batch []replica.Event) raft.Term {
	n := ck.n
	node := raftOf(n.rep)
	if node.Role() != raft.Candidate {
		return 0
	}
	for _, ev := range batch {
		m := replica.MessageOf(ev)
		if m == nil || m.To != n.id || m.Term != node.Term() || n.w.elected.leaders[m.Term] != m.From {
			continue
		}
		if n.w.node(m.From).checker.hasLostState() {
			continue // the candidate rightly ignores a leader whose disk it knows to be reverted
		}
		if (m.Type == raft.AppendEntries || m.Type == raft.Heartbeat) && !senderRestarted(m, node, batch) && !ck.heardOfCommitAfter(m.Term) {
			return m.Term
		}
	}
	return 0
}

// senderRestarted reports whether the receiving node knows, or learns in this batch, that the sender of m has
// restarted since sending m. Raft ignores a message from a process that it knows has been replaced.
func senderRestarted(m *raft.Message, node *raft.Node, batch []replica.Event) bool {
	marks, _, _ := node.HighWaterMarks()
	for _, p := range marks {
		if p.ID == m.From && p.Boot > m.Epoch.Boot {
			return true
		}
	}
	return slices.ContainsFunc(batch, func(ev replica.Event) bool {
		o := replica.MessageOf(ev)
		return o != nil && o.From == m.From && o.Epoch.Boot > m.Epoch.Boot
	})
}

// checkFollowsLeader checks that a candidate that receives a message from the leader of its term becomes
// a follower (Raft §5.2; property V1, liveness). heard is the term in which the candidate received such
// a message in the last batch of events, or 0 (see termOfLeaderHeard).
func (ck *nodeChecker) checkFollowsLeader(heard raft.Term, role raft.Role, term raft.Term) {
	n := ck.n
	if heard != 0 && role == raft.Candidate && term == heard {
		n.w.fail(Stuck, "V1 a candidate that hears the leader follows it", uint8(n.id), "n%d is still a candidate in term %d, although it received a message from that term's leader", n.id, term)
	}
}

// checkLeads checks two rules of membership changes on a leader (property R9). A leader that was removed
// or demoted steps down once that configuration is committed (thesis §4.2.2). A leader promotes only a
// learner that has nearly caught up, because commits would otherwise wait for the new voter (thesis
// §4.2.1).
func (ck *nodeChecker) checkLeads(role raft.Role, commit raft.Index) {
	n := ck.n
	if role != raft.Leader {
		return
	}
	node := raftOf(n.rep)
	at := node.ConfigAt()
	changed, committed := at != n.configAt, n.last.commit < at.Index && at.Index <= commit
	if !changed && !committed && n.last.role == role {
		return
	}
	config := node.Status().Config.Config
	me, _ := config.Find(n.id)
	if at.Index <= commit && !me.Voter && !me.OldVoter {
		n.w.unsafe("R9 a leader is a voter", uint8(n.id), "n%d is the leader of term %d, but not a voter in the committed configuration %v", n.id, node.Term(), config)
	}
	if changed && at.Term == node.Term() && n.last.role == role {
		ck.checkPromoted(&config)
	}
}

// promotionLag bounds the lag of a learner at its promotion: it may lack 1/promotionLag of the leader's log.
const promotionLag = 10

func (ck *nodeChecker) checkPromoted(next *raft.Configuration) {
	n := ck.n
	mine := n.last.persisted // as of the previous batch: the promotion may predate the leader's latest write
	for _, m := range next.Members {
		before, known := n.config0.Find(m.ID)
		if !m.Voter || !known || !before.Learner() {
			continue
		}
		o := n.w.node(m.ID)
		if has := o.checker.shadow.last(); has < mine-mine/promotionLag && !o.checker.hasLostState() { // the leader may not know yet that the learner lost its disk
			n.w.unsafe("R9 only caught-up learners are promoted", uint8(n.id), "n%d is promoted with last index %d; the leader's is %d", m.ID, has, mine)
		}
	}
}
