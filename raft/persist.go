package raft

import (
	"fmt"
	"slices"
)

// writer tracks which state is durable, which is being written, and which has yet to be written.
// Output issues all pending changes as one numbered write (a Persist), and the driver acknowledges
// that number with Persisted.
//
// Writes are acknowledged by number because a log index would be ambiguous. Suppose that entry 7@2
// (index 7, term 2) is being written when a new leader replaces it in memory with 7@3. "Index 7 is
// durable" would then be false for the entry in memory. Each write in flight therefore records the
// last index for which it is still valid, and truncation lowers that index.
//
// A message that depends on non-durable state waits in one of two lists. If no write includes that state yet,
// the message waits in writer.after, and is given to the driver with the next write, as Persist.After. If a
// write in flight includes the state, the message waits in that write's record until Persisted reports the
// write as durable.
//
// Invariants:
//  1. persisted < next ≤ last index + 1.
//  2. The entries up to persisted are durable, and are the same on disk as in memory.
type writer struct {
	issued      Write
	durable     HardState // the newest hard state known to be durable
	issuedState HardState // the newest hard state given to the driver

	next     Index // the first index that no write has included yet
	truncate Index // if not 0, the next write must truncate the log at this index
	reset    *SnapshotMeta
	after    []Message
	// commitDue is true if the commit index should be written even though nothing else has changed.
	commitDue bool
	// idleTicks counts the ticks since a write was issued or tickCommit last recomputed commitDue.
	idleTicks int

	inflight  []writeRecord
	persisted Index
	// waitingBytes is the payload size of the entries that are not durable yet, and that must therefore stay
	// in memory.
	waitingBytes int
}

// writeRecord describes a write that has been issued but not yet acknowledged.
type writeRecord struct {
	write     Write
	last      Index // the log's last index when the write was issued
	validTo   Index // the last index that the write makes durable; lowered if the log is truncated
	hardState HardState
	reset     *SnapshotMeta
	held      []Message // to send when the write is durable
}

func (w *writer) start(h HardState, last Index) {
	w.durable, w.issuedState = h, h
	w.next, w.persisted = last+1, last
}

// needsPersist reports whether there is something to write.
func (n *Node) needsPersist() bool {
	return n.mustPersist() || len(n.writer.after) > 0 || n.writer.commitDue && n.log.commit > n.writer.issuedState.Commit
}

// mustPersist reports whether the term, the vote or the log has changed since the last write was
// issued.
func (n *Node) mustPersist() bool {
	w := &n.writer
	return w.issuedState.Term != n.term || w.issuedState.Vote != n.vote ||
		w.next <= n.log.last() || w.truncate != 0 || w.reset != nil
}

// tickCommit schedules a write of the commit index if no other write has included it for a
// heartbeat interval. Persisting the commit index is only an optimization, which lets a restarted
// member apply entries before it hears from a leader, so it does not justify a write per change.
func (n *Node) tickCommit() {
	w := &n.writer
	if w.idleTicks++; w.idleTicks >= n.cfg.HeartbeatTicks {
		w.idleTicks = 0
		w.commitDue = n.log.commit > w.issuedState.Commit
	}
}

// takePersist collects all unpersisted state into one write. It returns nil if there is none.
func (n *Node) takePersist() *Persist {
	if !n.needsPersist() {
		return nil
	}
	w := &n.writer
	p := &Persist{
		HardState: HardState{Term: n.term, Vote: n.vote, Commit: n.log.commit},
		Reset:     w.reset, Truncate: w.truncate, After: w.after, MustSync: n.mustPersist() || len(w.after) > 0,
	}
	last := n.log.last()
	w.after = nil
	switch {
	case w.next > last:
	case w.reset != nil && n.extDefersEntries():
		last = w.reset.Last.Index // the next write has the entries after the snapshot, and their acknowledgements
		p.HardState.Commit = last
		w.after, p.After = p.After, nil
	default:
		p.Entries = n.log.tail.slice(w.next, last)
		p.Configs = n.configs.from(w.next)
	}
	w.issued++
	p.Write = w.issued
	w.inflight = append(w.inflight, writeRecord{
		write: w.issued, last: last, validTo: last, hardState: p.HardState, reset: w.reset,
	})
	w.issuedState, w.next = p.HardState, last+1
	w.reset, w.truncate, w.commitDue, w.idleTicks = nil, 0, false, 0
	return p
}

// Persisted reports that the given write and all earlier writes are durable. Writes are
// acknowledged in order; a repeated number is ignored. The driver sends the write's Persist.After
// messages itself. Other messages that waited for the write are returned by the next Output.
func (n *Node) Persisted(write Write) {
	w := &n.writer
	if write > w.issued {
		panic(fmt.Sprintf("raft: write %d reported durable, but only %d were issued", write, w.issued))
	}
	before := w.persisted
	for len(w.inflight) > 0 && w.inflight[0].write <= write {
		r := w.inflight[0]
		w.inflight = w.inflight[1:]
		n.writeDone(r)
		n.out.Send = append(n.out.Send, r.held...)
	}
	w.waitingBytes -= n.payloadWithin(before+1, w.persisted)
	n.extPersisted()
	n.countOwnVote()
	n.advanceLeaderCommit()
	n.evictApplied()
}

func (n *Node) writeDone(r writeRecord) {
	w := &n.writer
	w.durable = n.extDurableState(r.hardState)
	if r.reset != nil {
		n.applier.resetDurable(*r.reset)
	}
	if r.validTo < r.last {
		n.event(EventWriteSuperseded, ReasonNone, 0, r.validTo+1)
	}
	w.persisted = max(w.persisted, r.validTo)
}

// append adds an entry to the in-memory log. The next write persists it.
func (n *Node) append(e Entry) {
	n.log.append(e)
	n.writer.waitingBytes += len(e.Data)
	n.evictUnapplied()
}

// recountWaitingBytes recomputes writer.waitingBytes after entries were removed from the log.
func (n *Node) recountWaitingBytes() {
	n.writer.waitingBytes = n.payloadWithin(n.writer.persisted+1, n.log.last())
}

// payloadWithin returns the payload size of those entries in [from, to] that are in memory.
func (n *Node) payloadWithin(from, to Index) int {
	if from = max(from, n.log.tail.first()); from > to {
		return 0
	}
	return payloadBytes(n.log.tail.slice(from, to))
}

// truncated records that the in-memory log was truncated at the given index. If any removed entry was already
// given to the driver, the next write must truncate the log on disk too. The removed indexes no longer count as
// durable, even when a write in flight that contains them completes.
func (w *writer) truncated(from Index) {
	if from < w.next {
		w.next = from
		if w.truncate == 0 || from < w.truncate {
			w.truncate = from
		}
	}
	w.persisted = min(w.persisted, from-1)
	for k := range w.inflight {
		w.inflight[k].validTo = min(w.inflight[k].validTo, from-1)
	}
	w.dropAcks(from)
}

// replaced records that the leader's snapshot, which meta describes, has replaced the in-memory log.
func (w *writer) replaced(meta SnapshotMeta) {
	w.resetTo(meta)
	w.persisted = 0
	w.dropAcks(0)
}

// resetTo makes the next write reset the log on disk to the given snapshot. That reset erases the entries of earlier
// writes, so their completion no longer advances the durable index.
func (w *writer) resetTo(meta SnapshotMeta) {
	w.next, w.truncate, w.reset = meta.Last.Index+1, 0, &meta
	for k := range w.inflight {
		w.inflight[k].validTo = 0
	}
}

// dropAcks discards the unsent acknowledgements whose match index is at least `from`.
func (w *writer) dropAcks(from Index) {
	gone := func(m Message) bool { return m.Type == AppendEntriesReply && !m.Reject && m.Match >= from }
	w.removeWaiting(gone)
}

// dropUnsent discards all messages that wait for the disk. It is called when the term advances,
// which makes those messages obsolete.
func (w *writer) dropUnsent() { w.removeWaiting(func(Message) bool { return true }) }

// removeWaiting removes the messages that wait for the disk and for which remove returns true.
func (w *writer) removeWaiting(remove func(Message) bool) {
	w.after = slices.DeleteFunc(w.after, remove)
	for k := range w.inflight {
		w.inflight[k].held = slices.DeleteFunc(w.inflight[k].held, remove)
	}
}

// sendDurable sends m once the current term, the vote and all entries appended so far are durable.
// It is used for acknowledgements of entries.
func (n *Node) sendDurable(m Message) {
	w := &n.writer
	m = n.fillHeader(m)
	switch {
	case n.mustPersist():
		n.extSendsEarly(m)
		w.after = coalesce(w.after, m)
	case len(w.inflight) > 0:
		n.extSendsEarly(m)
		w.hold(m)
	default:
		n.out.Send = append(n.out.Send, m)
	}
}

// sendInTerm sends m once the current term and vote are durable. It is used for votes and for any
// other message that reveals this member's term. It does not wait for entries to be synced, so
// write load does not delay heartbeats or reads.
func (n *Node) sendInTerm(m Message) {
	w := &n.writer
	switch m = n.fillHeader(m); {
	case w.durable.Term == n.term && w.durable.Vote == n.vote:
		n.out.Send = append(n.out.Send, m)
	case n.extSendsEarly(m):
	case w.issuedState.Term == n.term && w.issuedState.Vote == n.vote:
		w.hold(m)
	default:
		w.after = coalesce(w.after, m)
	}
}

// hold delays m until the most recently issued write is durable.
func (w *writer) hold(m Message) {
	last := &w.inflight[len(w.inflight)-1]
	last.held = coalesce(last.held, m)
}

// waitingMax is the number of messages that can wait for one write before coalesce discards any.
const waitingMax = 128

// coalesce adds m to the messages that wait for one write, merging m into one of them if possible.
//
// The list stays bounded while the disk hangs, although peers and clients keep causing messages. After the first
// waitingMax, the list holds only the latest message of each kind. Raft tolerates the loss of any message.
func coalesce(ms []Message, m Message) []Message {
	for k := range ms {
		if ms[k].merge(&m) {
			return ms
		}
		if k >= waitingMax && ms[k].sameKind(&m) {
			ms[k] = m
			return ms
		}
	}
	return append(ms, m)
}

func (m *Message) sameKind(o *Message) bool {
	return m.Type == o.Type && m.To == o.To && m.Reject == o.Reject
}

// merge tries to fold a later message into m, which is waiting for a disk write, and reports whether it
// succeeded. Two messages can be merged if they have the same recipient and term, and both are
// acknowledgements of entries or both are heartbeat responses.
func (m *Message) merge(later *Message) bool {
	if m.Type != later.Type || m.To != later.To || m.Term != later.Term {
		return false
	}
	switch {
	case m.acknowledgesEntries() && later.acknowledgesEntries():
		m.Match = max(m.Match, later.Match)
	case m.Type == HeartbeatReply:
		m.Round = max(m.Round, later.Round)
	default:
		return false
	}
	m.extMerged(later)
	return true
}

// acknowledgesEntries reports whether m is a successful AppendEntriesReply. That is the only
// message that must wait for entries, and not just the term and vote, to be durable.
func (m *Message) acknowledgesEntries() bool { return m.Type == AppendEntriesReply && !m.Reject }

// evictApplied evicts durable entries from memory as the limits require, starting with applied
// entries.
func (n *Node) evictApplied() {
	n.log.tail.evict(min(n.applier.applied, n.writer.persisted), n.cfg.TailEntriesMax, n.cfg.TailBytesMax)
	n.evictUnapplied()
}
