package unit

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// setup describes member 1 and its cluster at the start of a case.
type setup struct {
	members []raft.Member // nil: three voters
	// snapshot is the last index that is committed and compacted. Its term is 1.
	snapshot raft.Index
	// terms are those of the entries after the snapshot. The member starts in the last of these terms, or in term 1.
	terms []raft.Term
	// notInMemory leaves the entries on disk only.
	notInMemory bool
	configure   func(*raft.Config)
}

// voters returns the members 1 to n, and then the others.
func voters(n raft.NodeID, others ...raft.Member) (members []raft.Member) {
	for id := range n {
		members = append(members, raft.Member{ID: id + 1, Voter: true})
	}
	return append(members, others...)
}

const entryBytes = 100

// entries returns consecutive entries with these terms, after the index prev.
func entries(prev raft.Index, terms ...raft.Term) (log []raft.Entry) {
	for i, term := range terms {
		e := raft.Entry{Index: prev + 1 + raft.Index(i), Term: term, Type: raft.EntryCommand, Data: make([]byte, entryBytes)}
		e.CRC = raft.EntryCRC(e)
		log = append(log, e)
	}
	return log
}

func entryID(index raft.Index, term raft.Term) raft.EntryID {
	return raft.EntryID{Index: index, Term: term}
}

// member is a raft.Node with a disk.
type member struct {
	*raft.Node
	config raft.Config
	// slowDisk keeps each write in flight until completeWrite. Otherwise a write completes at once.
	slowDisk bool
	inFlight *raft.Persist
}

func (s setup) follower() *member {
	config := raft.DefaultConfig(1, 1, 1)
	if s.configure != nil {
		s.configure(&config)
	}
	node, err := raft.New(config, s.disk())
	must(err)
	m := &member{Node: node, config: config}
	m.drain()
	return m
}

func (s setup) disk() raft.DiskState {
	members := slices.Clone(s.members)
	if members == nil {
		members = voters(3)
	}
	for i := range members {
		members[i].Incarnation = 1 // otherwise a leader appends an entry that binds the incarnations
	}
	d := raft.DiskState{
		HardState: raft.HardState{Term: 1, Commit: s.snapshot},
		Prev:      entryID(s.snapshot, raft.Term(min(s.snapshot, 1))),
		First:     s.snapshot + 1, Last: s.snapshot + raft.Index(len(s.terms)),
	}
	d.Snapshot = raft.SnapshotMeta{Last: d.Prev, Config: raft.ConfigAt{Config: raft.Configuration{Members: members}}}
	log := entries(s.snapshot, s.terms...)
	for i, e := range log {
		if i == 0 || e.Term > log[i-1].Term {
			d.Terms, d.HardState.Term = append(d.Terms, e.ID()), e.Term
		}
	}
	if !s.notInMemory {
		d.Tail = log
	}
	return d
}

// leader returns the member after it has won the next term. No follower has acknowledged its no-op entry.
func (s setup) leader() *member {
	m := s.follower()
	term := m.Term() + 1
	m.Campaign()
	m.drain()
	for _, reply := range []raft.MessageType{raft.RequestPreVoteReply, raft.RequestVoteReply} {
		for _, voter := range m.Status().Config.Config.Members[1:] {
			m.receive(raft.Message{Type: reply, From: voter.ID, Term: term})
		}
	}
	require(m.Role() == raft.Leader, "a candidate that every member has voted for did not become the leader")
	return m
}

// establishedLeader returns a leader whose whole log all members have acknowledged.
func (s setup) establishedLeader() *member {
	m := s.leader()
	for _, p := range m.Status().Progress {
		m.acknowledgement(p.ID, m.last())
	}
	require(m.Commit() == m.last(), "a leader did not commit an entry of its term that every member has acknowledged, so no write completes")
	return m
}

func (m *member) last() raft.Index { return m.Status().Last }

func (m *member) progress(id raft.NodeID) raft.Progress {
	all := m.Status().Progress
	return all[slices.IndexFunc(all, func(p raft.Progress) bool { return p.ID == id })]
}

// deliver passes a message to the member. A message without a term gets the member's term.
func (m *member) deliver(message raft.Message) {
	message.To, message.Incarnation = 1, 1
	if message.Term == 0 {
		message.Term = m.Term()
	}
	m.Receive(message)
}

func (m *member) receive(message raft.Message) output {
	m.deliver(message)
	return m.drain()
}

func (m *member) acknowledgement(from raft.NodeID, match raft.Index) output {
	return m.receive(raft.Message{Type: raft.AppendEntriesReply, From: from, Match: match})
}

func (m *member) propose(count int) output {
	_, err := m.Propose(slices.Repeat([][]byte{make([]byte, entryBytes)}, count))
	must(err)
	return m.drain()
}

func (m *member) tick(count int) output {
	for range count {
		m.Tick()
	}
	return m.drain()
}

// completeWrite completes the write in flight on a slow disk.
func (m *member) completeWrite() output {
	var after []raft.Message
	if p := m.inFlight; p != nil {
		m.inFlight, after = nil, p.After
		m.Persisted(p.Write)
	}
	o := m.drain()
	o.Send = slices.Concat(after, o.Send)
	return o
}

// outputsMax is far more than the outputs that one input causes.
const outputsMax = 1000

// drain returns everything that the member has to do.
func (m *member) drain() (all output) {
	for i := 0; m.HasReady(raft.Credit{Persist: m.inFlight == nil}); i++ {
		require(i < outputsMax, "a member reports work to do without end, so it occupies a CPU while it should wait")
		o := m.Output(raft.Credit{Persist: m.inFlight == nil})
		all.Send, all.Events, all.Reads = append(all.Send, o.Send...), append(all.Events, o.Events...), append(all.Reads, o.Reads...)
		all.Load, all.SendSnapshot = append(all.Load, o.Load...), append(all.SendSnapshot, o.SendSnapshot...)
		switch p := o.Persist; {
		case p == nil:
		case m.slowDisk:
			m.inFlight = p
		default:
			all.Send = append(all.Send, p.After...)
			m.Persisted(p.Write)
		}
	}
	return all
}

// output is the sum of a member's outputs after one input.
type output raft.Output

func (o output) sent(kind raft.MessageType) []raft.Message {
	return slices.DeleteFunc(slices.Clone(o.Send), func(m raft.Message) bool { return m.Type != kind })
}

// sentTo returns the last message of this type to a member.
func (o output) sentTo(to raft.NodeID, kind raft.MessageType) (message raft.Message, ok bool) {
	for _, m := range o.sent(kind) {
		if m.To == to {
			message, ok = m, true
		}
	}
	return message, ok
}

func (o output) reported(kind raft.EventKind, why raft.Reason, peer raft.NodeID, index raft.Index) bool {
	return slices.ContainsFunc(o.Events, func(e raft.Event) bool {
		return e.Kind == kind && e.Reason == why && e.Peer == peer && e.Index == index
	})
}

func (o output) dropped(why raft.Reason, from raft.NodeID) bool {
	return o.reported(raft.EventMessageDropped, why, from, 0)
}

// unreported ends the sentence about a missing or wrong event.
const unreported = ", but did not report the event that the handout specifies, so logs and the explorer are misleading"

// elapsed returns the ticks since the last reset of the election timer.
func (m *member) elapsed() int {
	ticks, _ := m.ElectionTimer()
	return ticks
}
