package raft

import (
	"fmt"
	"slices"
)

// writer is the conversation with the driver's log. What must become durable
// collects here; Output hands it out as one numbered write when the log is
// idle; Persisted brings the number back.
//
// A number, not an index, names a write: when entry 7@2 was on its way to the
// disk and 7@3 has replaced it in memory since, "7 is durable" would vouch for
// an entry that isn't. So each write remembers up to where it still counts,
// and truncation lowers that.
//
// Invariants:
//  1. persisted < next ≤ last+1.
//  2. Entries up to persisted are durable here, as they are in memory.
//  3. after and held hold messages that rest on what is not durable yet.
//
// A message that rests on what no write carries yet waits in after, and leaves
// with the next write as its Persist.After. A message that rests on a write
// already with the driver comes too late for that write's list, and needs no
// write of its own: it waits in held until Persisted brings the number.
type writer struct {
	issued      Write
	durable     HardState // in the last write acknowledged
	issuedState HardState // in the last write handed out

	next     Index // the first entry not handed out
	truncate Index // not 0: the log on disk must be cut here first
	reset    *SnapshotMeta
	after    []Message
	// commitDue: the commit index alone is worth a write now. idleTicks counts
	// towards that.
	commitDue bool
	idleTicks int

	inflight  []writeRecord
	held      []heldMessage
	persisted Index
	// waitingBytes is the payload above persisted, which has to stay in memory.
	waitingBytes int
}

type writeRecord struct {
	write     Write
	last      Index // of its entries
	validTo   Index // what it still vouches for
	hardState HardState
	reset     *SnapshotMeta
}

// heldMessage leaves when a write that is already on its way is durable: see
// writer. Persisted sends it.
type heldMessage struct {
	write   Write
	message Message
}

func (w *writer) start(h HardState, last Index) {
	w.durable, w.issuedState = h, h
	w.next, w.persisted = last+1, last
}

// needsPersist reports whether there is something to write.
func (n *Node) needsPersist() bool {
	return n.mustPersist() || len(n.writer.after) > 0 || n.writer.commitDue && n.log.commit > n.writer.issuedState.Commit
}

// mustPersist reports whether something other than the commit index waits.
func (n *Node) mustPersist() bool {
	w := &n.writer
	return w.issuedState.Term != n.term || w.issuedState.Vote != n.vote ||
		w.next <= n.log.last() || w.truncate != 0 || w.reset != nil
}

// tickCommit makes a commit index that nothing else carries to the disk due,
// at most once a heartbeat interval: commit is an optimisation (up to it a restarted
// member may apply at once), not worth a write each.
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
	if w.next <= n.log.last() {
		p.Entries = n.log.tail.slice(w.next, n.log.last())
		p.Configs = n.configs.from(w.next)
	}
	w.issued++
	p.Write = w.issued
	w.inflight = append(w.inflight, writeRecord{
		write: w.issued, last: n.log.last(), validTo: n.log.last(), hardState: p.HardState, reset: w.reset,
	})
	w.issuedState, w.next = p.HardState, n.log.last()+1
	w.reset, w.truncate, w.after, w.commitDue, w.idleTicks = nil, 0, nil, false, 0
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
	}
	k := 0
	for k < len(w.held) && w.held[k].write <= write {
		n.out.Send = append(n.out.Send, w.held[k].message)
		k++
	}
	w.held = w.held[k:]
	w.waitingBytes -= n.payloadWithin(before+1, w.persisted)
	n.countOwnVote()
	n.advanceLeaderCommit()
	n.evictApplied()
}

func (n *Node) writeDone(r writeRecord) {
	w := &n.writer
	w.durable = r.hardState.withNewerVote(w.durable) // Promised may have been ahead
	if r.reset != nil {
		n.applier.resetDurable(*r.reset)
	}
	if r.validTo < r.last {
		n.event(EventWriteSuperseded, ReasonNone, 0, r.validTo+1)
	}
	w.persisted = max(w.persisted, r.validTo)
}

// append adds an entry to the log in memory; the next write takes it.
func (n *Node) append(e Entry) {
	n.log.append(e)
	n.writer.waitingBytes += len(e.Data)
	n.evictUnapplied()
}

// recountWaitingBytes counts anew what is not durable, after entries were dropped.
func (n *Node) recountWaitingBytes() {
	n.writer.waitingBytes = n.payloadWithin(n.writer.persisted+1, n.log.last())
}

// payloadWithin is the payload of the entries [from, to] that are in memory.
func (n *Node) payloadWithin(from, to Index) int {
	if from = max(from, n.log.tail.first()); from > to {
		return 0
	}
	return payloadBytes(n.log.tail.slice(from, to))
}

// truncated notes that the entries from index from on are gone from memory.
// Those not handed out are simply forgotten; the others have to be cut from the
// disk, and no longer count, durable or not.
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

// replaced notes that the log was replaced by a snapshot's position.
func (w *writer) replaced(meta SnapshotMeta) {
	w.next, w.truncate, w.reset, w.persisted = meta.Last.Index+1, 0, &meta, 0
	for k := range w.inflight {
		w.inflight[k].validTo = 0
	}
	w.dropAcks(0)
}

// dropAcks withdraws what was to acknowledge entries that are gone.
func (w *writer) dropAcks(from Index) {
	gone := func(m *Message) bool { return m.Type == AppendEntriesReply && !m.Reject && m.Match >= from }
	w.after = slices.DeleteFunc(w.after, func(m Message) bool { return gone(&m) })
	w.held = slices.DeleteFunc(w.held, func(h heldMessage) bool { return gone(&h.message) })
}

// dropUnsent withdraws the messages of an older term: no receiver needs them.
func (w *writer) dropUnsent() { w.after, w.held = nil, nil }

// sendDurable sends m once all that this member has decided so far is durable:
// acknowledgements of entries.
func (n *Node) sendDurable(m Message) {
	w := &n.writer
	switch m = n.fillHeader(m); {
	case n.mustPersist():
		w.after = coalesce(w.after, m)
	case len(w.inflight) > 0:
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
	case w.issuedState.Term == n.term && w.issuedState.Vote == n.vote:
		w.hold(m)
	default:
		w.after = coalesce(w.after, m)
	}
}

// hold keeps a message until the last write handed out is durable.
func (w *writer) hold(m Message) {
	for k := range w.held {
		if h := &w.held[k]; h.write == w.issued && h.message.merge(&m) {
			return
		}
	}
	w.held = append(w.held, heldMessage{w.issued, m})
}

// coalesce appends m, unless one of ms can say it too.
func coalesce(ms []Message, m Message) []Message {
	for k := range ms {
		if ms[k].merge(&m) {
			return ms
		}
	}
	return append(ms, m)
}

// merge makes a message that waits for the disk say what a later one says, if both are
// acknowledgements to one leader, or echoes of its rounds: one write, one answer. So
// what waits for a disk that hangs doesn't grow with each heartbeat.
func (m *Message) merge(later *Message) bool {
	if m.Type != later.Type || m.To != later.To || m.Term != later.Term {
		return false
	}
	switch {
	case m.acknowledgesEntries() && later.acknowledgesEntries():
		m.Match, m.Commit = max(m.Match, later.Match), later.Commit
	case m.Type == HeartbeatReply:
		m.Round, m.Reject = max(m.Round, later.Round), later.Reject
	default:
		return false
	}
	return true
}

// evictApplied lets durable entries leave memory, the applied ones first.
func (n *Node) evictApplied() {
	n.log.tail.evict(min(n.applier.applied, n.writer.persisted), n.cfg.TailEntriesMax, n.cfg.TailBytesMax)
	n.evictUnapplied()
}
