package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// mail follows each filmed message to the call of Raft that handles it, for Result.Explain.
type mail struct {
	letters []*letter // one for each of Film.Frames
	// underWay finds a letter by the first byte of its frame, which the duplicates of a frame share. queued finds a letter by its
	// decoded message.
	underWay map[*byte][]*letter
	queued   map[*raft.Message]*letter
	// halted has, for each member, the epoch of the last process whose Raft node has halted.
	halted map[raft.NodeID]uint64
}

// letter is the fate of one FilmedFrame.
type letter struct {
	frame   []byte
	arrives int64    // µs; -1 if the frame is lost
	arrived bool     // a running process has received the frame
	receipt *receipt // nil unless Raft has handled the frame's message
}

// receipt records one call of raft.Node.Receive: the decisions that Raft reported, and the state on which Raft based them.
type receipt struct {
	at            int64 // µs
	halted        bool  // the node ignores all messages
	events        []raft.Event
	before, after raft.Checkpoint
	// readsServed counts the reads, local or of peers, for which the call has produced a read index.
	readsServed int
	newConfig   raft.Configuration

	// The state before the call.
	config   raft.Configuration
	reported raft.EntryID // see raft.Node.ReportedCommit
	votes    []raft.NodeID
	// silence is an upper bound on the time since the election timer was reset, and timeoutMin is the minimum election timeout, µs.
	silence, timeoutMin int64
	// namedTerm is the term of the receiver's entry at the index that the message names: Prev in a request, Match in a response.
	namedTerm, commitTerm raft.Term
	// Only for an AppendEntriesReply.
	progress  []raft.Progress
	persisted raft.Index
}

func newMail() mail {
	return mail{underWay: map[*byte][]*letter{}, queued: map[*raft.Message]*letter{}, halted: map[raft.NodeID]uint64{}}
}

func (m *mail) post(frame []byte, arrives int64) {
	l := &letter{frame: frame, arrives: arrives}
	m.letters = append(m.letters, l)
	if arrives >= 0 && len(frame) > 0 {
		m.underWay[&frame[0]] = append(m.underWay[&frame[0]], l)
	}
}

// frameQueued connects a frame that has arrived with the event that the receiver's core will handle.
func (c *camera) frameQueued(frame []byte, ev replica.Event) {
	m, key := &c.mail, &frame[0]
	copies := m.underWay[key]
	i := slices.IndexFunc(copies, func(l *letter) bool { return l.arrives <= c.w.now })
	if i < 0 {
		return // the frame was sent before the film began, or a fault has replayed it
	}
	copies[i].arrived = true
	if message := replica.MessageOf(ev); message != nil {
		m.queued[message] = copies[i]
	}
	if len(copies) == 1 {
		delete(m.underWay, key)
	} else {
		m.underWay[key] = slices.Delete(copies, i, i+1)
	}
}

// handling records a receipt if the event has a filmed message.
func (c *camera) handling(n *Node, ev replica.Event) (done func()) {
	m := replica.MessageOf(ev)
	l := c.mail.queued[m]
	if l == nil {
		return ignoreEnd
	}
	delete(c.mail.queued, m)
	node := raftOf(n.rep)
	r, earlier := newReceipt(n, m), node.Pending()
	r.halted = c.mail.halted[n.id] == n.epoch
	return func() {
		now := node.Pending()
		r.events = slices.Clone(now.Events[len(earlier.Events):])
		r.readsServed = readsServed(&now) - readsServed(&earlier)
		r.after = node.Checkpoint()
		r.newConfig = node.ConfigurationAt(r.after.End.Index).Config
		l.receipt = r
	}
}

// newReceipt records the state of a member that is about to handle m.
func newReceipt(n *Node, m *raft.Message) *receipt {
	node := raftOf(n.rep)
	r := &receipt{at: n.w.now, before: node.Checkpoint(), reported: node.ReportedCommit(), votes: node.Votes(), persisted: node.PersistedIndex()}
	r.config = node.ConfigurationAt(r.before.End.Index).Config
	r.commitTerm, _ = node.TermAt(r.before.Commit)
	r.namedTerm, _ = node.TermAt(m.Prev.Index)
	if m.Type == raft.AppendEntriesReply {
		r.namedTerm, _ = node.TermAt(m.Match)
		r.progress = node.Status().Progress
	}
	elapsed, _ := node.ElectionTimer()
	tick := n.w.plan.Raft.TickMicros
	r.silence, r.timeoutMin = int64(elapsed+1)*tick, int64(n.w.plan.Raft.ElectionTicks)*tick
	return r
}

// readsServed counts the read indexes in Raft's output.
func readsServed(out *raft.Output) (count int) {
	for _, r := range out.Reads {
		if r.Err == nil {
			count++
		}
	}
	for i := range out.Send {
		if m := &out.Send[i]; m.Type == raft.ReadIndexReply && !m.Reject {
			count++
		}
	}
	return count
}

// message decodes the letter's Raft message. It returns nil for a damaged frame, or a frame of another kind.
func (l *letter) message() *raft.Message {
	f, _, err := transport.DecodeFrame(l.frame)
	if err != nil || f.Kind != transport.KindRaft {
		return nil
	}
	m, err := transport.DecodeMessage(f.Payload)
	if err != nil {
		return nil
	}
	return &m
}

// event returns the first event of one of these kinds, or nil.
func (r *receipt) event(kinds ...raft.EventKind) *raft.Event {
	for i := range r.events {
		if slices.Contains(kinds, r.events[i].Kind) {
			return &r.events[i]
		}
	}
	return nil
}
