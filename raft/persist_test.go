package raft_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

func entries(term raft.Term, from, to raft.Index) []raft.Entry {
	var es []raft.Entry
	for i := from; i <= to; i++ {
		e := raft.Entry{Index: i, Term: term, Type: raft.EntryCommand, Data: []byte("x")}
		e.CRC = raft.EntryCRC(e)
		es = append(es, e)
	}
	return es
}

// complete finishes the write under way and lets the node go on to the next.
func (s *singleNode) complete() raft.Persist {
	s.t.Helper()
	if s.pending == nil {
		s.t.Fatal("writes nothing")
	}
	p := s.pending
	s.pending, s.sent = nil, nil
	s.node.Persisted(p.Write)
	s.sent = append(s.sent, p.After...)
	s.run()
	return *p
}

// TestPersistSupersededByReset: a write that is under way when a snapshot replaces
// the log vouches for nothing, though its entries reach past the snapshot.
func TestPersistSupersededByReset(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 3, 1))
	s.hold = true
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 3, Prev: raft.EntryID{Term: 1, Index: 1}, Entries: entries(2, 2, 9)})
	meta := raft.SnapshotMeta{Last: raft.EntryID{Term: 3, Index: 4}, Config: raft.ConfigAt{Config: voters(3, 0)}}
	s.receive(2, raft.Message{Type: raft.InstallSnapshot, Term: 3, Snapshot: &meta})
	s.complete()
	if st := s.node.Status(); st.Persisted != 0 || len(s.sent) > 1 {
		t.Fatalf("after the old write %d is durable, sends %v", st.Persisted, s.sent)
	}
	if s.last.Restore != nil {
		t.Fatalf("restores before the reset is durable")
	}
	p := s.complete()
	if st := s.node.Status(); p.Reset == nil || p.Truncate != 0 || len(p.Entries) > 0 || st.Persisted != 4 || st.Applied != 1 && st.Applied != 0 {
		t.Fatalf("wrote %+v, status %+v", p, st)
	}
}

// TestPersistResetThenEntries: what is appended behind a snapshot goes with its
// reset in one write, or after it.
func TestPersistResetThenEntries(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 3, 1))
	s.hold = true
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 3, Prev: raft.EntryID{Term: 1, Index: 1}, Entries: entries(3, 2, 2)})
	meta := raft.SnapshotMeta{Last: raft.EntryID{Term: 3, Index: 4}, Config: raft.ConfigAt{Config: voters(3, 0)}}
	s.receive(2, raft.Message{Type: raft.InstallSnapshot, Term: 3, Snapshot: &meta})
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 3, Prev: meta.Last, Entries: entries(3, 5, 6), Commit: 6})
	s.complete()
	p := s.complete()
	if p.Reset == nil || p.Reset.Last != meta.Last || len(p.Entries) != 2 || p.Entries[0].Index != 5 || p.HardState.Commit != 6 {
		t.Fatalf("wrote %+v", p)
	}
	if count(p.After, raft.AppendEntriesReply) != 1 || p.After[0].Match != 6 {
		t.Fatalf("acknowledges %v", p.After)
	}
}

// TestCommitIndexAloneIsWrittenOnce: a commit index that nothing else carries is
// written when a heartbeat interval has passed, once, and needs no sync.
func TestCommitIndexAloneIsWrittenOnce(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1, 1))
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 1, Commit: 2})
	if s.pending != nil || s.last.Persist != nil {
		t.Fatalf("writes at once: %+v", s.last.Persist)
	}
	s.hold = true
	s.tick(defaultConfig().HeartbeatTicks)
	p := s.pending
	if p == nil || p.MustSync || p.HardState.Commit != 2 || len(p.Entries) > 0 {
		t.Fatalf("writes %+v", p)
	}
	s.complete()
	s.tick(3 * defaultConfig().HeartbeatTicks)
	if s.pending != nil {
		t.Fatalf("writes again: %+v", s.pending)
	}
}

// TestOneWritePerCredit: against one credit there is one write, and what came in
// meanwhile is one more.
func TestOneWritePerCredit(t *testing.T) {
	s := newSingleNode(t, diskWith(1, 1, 1))
	s.lead(1)
	s.hold = true
	for range 5 {
		if _, err := s.node.Propose([][]byte{[]byte("a"), []byte("b")}); err != nil {
			t.Fatal(err)
		}
		s.run()
	}
	if n := len(s.pending.Entries); n != 2 {
		t.Fatalf("first write has %d entries", n)
	}
	s.complete()
	if n := len(s.pending.Entries); n != 8 {
		t.Fatalf("second write has %d entries", n)
	}
	s.complete()
	if st := s.node.Status(); st.Commit != st.Last || s.pending != nil {
		t.Fatalf("commit %d of %d", st.Commit, st.Last)
	}
}

// TestApplyCredit: entries are handed out within the credit, but one always fits;
// without credit nothing is.
func TestApplyCredit(t *testing.T) {
	n, err := raft.New(singleNodeConfig(1), diskWith(3, 1, 1, 1, 1, 1))
	if err != nil {
		t.Fatal(err)
	}
	n.Receive(raft.Message{Type: raft.Heartbeat, From: 2, To: 1, Incarnation: 102, Term: 1, Commit: 4})
	n.Output(raft.Credit{})
	for _, step := range []struct{ credit, want int }{{0, 0}, {1, 1}, {6, 2}, {100, 1}, {100, 0}} {
		c := raft.Credit{ApplyBytes: step.credit}
		if ready := n.HasReady(c); ready != (step.want > 0) {
			t.Errorf("credit %d: HasReady is %t", step.credit, ready)
		}
		if got := len(n.Output(c).Apply); got != step.want {
			t.Errorf("credit %d: %d entries, want %d", step.credit, got, step.want)
		}
	}
}

// TestDriverMistakePanics: a driver that calls a method out of turn is stopped by a
// panic that names the numbers.
func TestDriverMistakePanics(t *testing.T) {
	meta := raft.SnapshotMeta{Last: raft.EntryID{Term: 1, Index: 2}}
	for name, f := range map[string]func(*raft.Node){
		"a write that was never issued": func(n *raft.Node) { n.Persisted(99) },
		"applied beyond handed out":     func(n *raft.Node) { n.Applied(3) },
		"compact beyond applied":        func(n *raft.Node) { n.Compact(meta, 2) },
		"propose nothing":               func(n *raft.Node) { _, _ = n.Propose(nil) },
	} {
		t.Run(name, func(t *testing.T) {
			n, err := raft.New(singleNodeConfig(1), diskWith(3, 1, 1, 1, 1))
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			f(n)
		})
	}
}

// TestOvertakenLoadIsIgnored: an answer that was overtaken is ignored.
func TestOvertakenLoadIsIgnored(t *testing.T) {
	b := diskWith(3, 1, 1, 1, 1)
	b.Tail = nil
	n, err := raft.New(singleNodeConfig(1), b)
	if err != nil {
		t.Fatal(err)
	}
	heartbeat := raft.Message{Type: raft.Heartbeat, From: 2, To: 1, Incarnation: 102, Term: 1, Commit: 2}
	n.Receive(heartbeat)
	out := n.Output(raft.Credit{ApplyBytes: 100})
	if len(out.Load) != 1 || out.Load[0] != (raft.LoadRequest{From: 1, To: 2, BytesMax: singleNodeConfig(1).UncommittedBytesMax / 2}) {
		t.Fatalf("asks for %v", out.Load)
	}
	n.Loaded(raft.Loaded{Request: raft.LoadRequest{From: 2, To: 2}, Compacted: true})            // never asked
	n.Loaded(raft.Loaded{Request: raft.LoadRequest{Member: 3, From: 1, To: 2}, Compacted: true}) // not a leader
	if out := n.Output(raft.Credit{ApplyBytes: 100}); len(out.Apply)+len(out.Load) > 0 {
		t.Fatalf("asks again, or applies: %+v", out)
	}
	s := store{}
	for i := raft.Index(1); i <= 2; i++ {
		e := raft.Entry{Index: i, Term: 1}
		e.CRC = raft.EntryCRC(e)
		s.entries = append(s.entries, e)
	}
	n.Loaded(raft.Loaded{Request: out.Load[0], Entries: s.entries})
	if out := n.Output(raft.Credit{ApplyBytes: 100}); len(out.Apply) != 2 {
		t.Fatalf("applies %v", out.Apply)
	}
}

// TestSilentMemberIsServedAfterCompaction: entries for a member that was silent
// for so long turn out to be compacted. When it answers again it is served, even
// if nothing is proposed any more.
func TestSilentMemberIsServedAfterCompaction(t *testing.T) {
	boot := diskWith(3, 1, 1, 1, 1, 1, 1, 1)
	boot.Tail = nil
	s := newSingleNode(t, boot)
	s.lead(2)
	// receive returns what the node then does for member 3.
	receive := func(from raft.NodeID, m raft.Message) (o raft.Output) {
		m.From, m.To, m.Incarnation, m.Term = from, 1, raft.Incarnation(100+from), s.node.Term()
		s.node.Receive(m)
		o = s.node.Output(raft.Credit{})
		o.Load = slices.DeleteFunc(o.Load, func(l raft.LoadRequest) bool { return l.Member != 3 })
		return o
	}
	receive(2, raft.Message{Type: raft.AppendEntriesReply, Match: 7})
	o := receive(3, raft.Message{Type: raft.AppendEntriesReply, Match: 1})
	if len(o.Load) != 1 || o.Load[0].From != 2 {
		t.Fatalf("asks for %v", o.Load)
	}
	for range 2 * singleNodeConfig(1).ElectionTicks {
		s.node.Tick()
		receive(2, raft.Message{Type: raft.HeartbeatReply})
	}
	s.node.Loaded(raft.Loaded{Request: o.Load[0], Compacted: true})
	if o := s.node.Output(raft.Credit{}); len(o.SendSnapshot) > 0 {
		t.Fatal("a snapshot for a member that doesn't answer")
	}
	if o := receive(3, raft.Message{Type: raft.HeartbeatReply}); len(o.Load)+len(o.SendSnapshot) == 0 {
		t.Error("the member answers again and gets nothing")
	}
}

// TestMessagesForHungDiskAreBounded: while a term waits for the disk, peers and clients keep causing messages. Few of
// those messages wait, and the latest is among them.
func TestMessagesForHungDiskAreBounded(t *testing.T) {
	const causes, most = 1000, 140
	receive := func(from raft.NodeID, m raft.Message) func(*singleNode, int) {
		return func(s *singleNode, i int) {
			m.Prev, m.Read = raft.EntryID{Term: 2, Index: raft.Index(10 + i)}, raft.ReadID{Node: from, Seq: uint64(i)}
			s.receive(from, m)
		}
	}
	for name, cause := range map[string]func(s *singleNode, i int){
		"rejected entries":   receive(2, raft.Message{Type: raft.AppendEntries, Term: 3}),
		"deposed leader":     receive(3, raft.Message{Type: raft.AppendEntries, Term: 2}),
		"refused votes":      receive(3, raft.Message{Type: raft.RequestVote, Term: 2}),
		"refused pre-votes":  receive(3, raft.Message{Type: raft.RequestPreVote, Term: 2}),
		"misdirected reads":  receive(3, raft.Message{Type: raft.ReadIndex, Term: 3}),
		"the member's reads": func(s *singleNode, _ int) { s.node.ReadIndex(); s.run() },
	} {
		// The messages wait either for the hung write, or for the next write if the hung write has an earlier term.
		for _, hungTerm := range []raft.Term{3, 2} {
			s := newSingleNode(t, diskWith(3, 1, 1))
			s.hold = true
			s.receive(2, raft.Message{Type: raft.Heartbeat, Term: hungTerm})
			s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 3})
			for i := 1; i <= causes; i++ {
				cause(s, i)
			}
			s.hold = false
			s.run()
			if len(s.sent) < 2 || len(s.sent) > most {
				t.Fatalf("%s: %d messages waited, want 2 to %d", name, len(s.sent), most)
			}
			last := s.sent[len(s.sent)-1]
			if last.Type == raft.AppendEntriesReply && last.RejectedPrev.Index != 10+causes || last.Read.Seq != 0 && last.Read.Seq != causes {
				t.Errorf("%s: the last message is %v, want the response to the last cause", name, last)
			}
		}
	}
}

// A follower with a stalled disk refuses more entries, but still learns which of its entries are committed.
func TestOverloadedFollowerLearnsTheCommitIndex(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1))
	s.hold = true
	large := raft.Entry{Index: 1, Term: 1, Type: raft.EntryCommand, Data: make([]byte, 2*defaultConfig().UncommittedBytesMax)}
	large.CRC = raft.EntryCRC(large)
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Entries: []raft.Entry{large}})
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Prev: large.ID(), Entries: entries(1, 2, 2)})
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Prev: large.ID(), Commit: 1})
	if st := s.node.Status(); st.Last != 1 || st.Commit != 1 {
		t.Errorf("last index %d, commit index %d; want 1 and 1", st.Last, st.Commit)
	}
}

// An overloaded follower needs no memory for entries that it has committed, so a new leader still learns the follower's position.
func TestOverloadedFollowerAcknowledgesCommittedEntries(t *testing.T) {
	cfg := singleNodeConfig(1)
	cfg.UncommittedBytesMax = 1
	for last := raft.Index(2); last < 200; last++ {
		s := newSingleNodeWith(t, cfg, diskWith(3, 1))
		s.hold = true
		s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 1, Entries: entries(1, 1, last), Commit: last})
		s.receive(3, raft.Message{Type: raft.AppendEntries, Term: 2, Entries: entries(1, 1, last), Commit: last})
		s.hold = false
		s.run()
		if !slices.ContainsFunc(s.sent, func(m raft.Message) bool { return m.To == 3 && m.Match == last }) {
			t.Fatalf("the follower has %d entries, and sends %v", last, s.sent)
		}
	}
}

// Of the responses that wait for one write, each recipient gets one of each type, with the latest value.
func TestWaitingResponsesAreMerged(t *testing.T) {
	const last = 300
	s := newSingleNode(t, diskWith(3, 1))
	s.hold = true
	s.receive(3, raft.Message{Type: raft.AppendEntries, Term: 1, Entries: entries(1, 1, 1)}) // occupies the disk
	prev := raft.EntryID{Term: 1, Index: 1}
	for i := raft.Index(2); i <= last; i++ {
		s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 2, Round: uint64(i)})
		s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1, Round: uint64(i)}) // the deposed leader
		s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 2, Prev: prev, Entries: entries(2, i, i)})
		prev = raft.EntryID{Term: 2, Index: i}
	}
	s.complete()
	s.complete()
	const want = "[n1@2 → n2 HeartbeatReply round=300 n1@2 → n3 HeartbeatReply round=0 n1@2 → n2 AppendEntriesReply match=300]"
	if got := fmt.Sprint(s.sent); got != want {
		t.Errorf("the follower sends %s, want %s", got, want)
	}
}

// The driver saves its snapshot in the background, so the leader's snapshot can replace the log first. The late Compact then
// has no effect, at each stage of the installation.
func TestCompactAfterLeadersSnapshotIsIgnored(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1, 1, 1))
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 1, Commit: 3})
	own := raft.SnapshotMeta{Last: raft.EntryID{Term: 1, Index: 3}, Config: s.node.ConfigurationAt(3)}
	leaders := raft.SnapshotMeta{Last: raft.EntryID{Term: 1, Index: 9}, Config: own.Config}
	s.hold = true
	for stage, advance := range []func(){
		func() { s.input(2, raft.Message{Type: raft.InstallSnapshot, Term: 1, Snapshot: &leaders}) },
		s.run,
		func() { s.complete() },
	} {
		advance()
		before := s.node.Checkpoint()
		s.node.Compact(own, 4)
		if after := s.node.Checkpoint(); after != before || after.Prev != leaders.Last {
			t.Errorf("stage %d: the state went from %+v to %+v", stage, before, after)
		}
	}
}

// Entries from disk that aren't the requested entries never reach the state machine.
func TestWrongLoadedEntriesPanic(t *testing.T) {
	for name, loaded := range map[string][]raft.Entry{
		"none":          nil,
		"too many":      entries(1, 1, 4),
		"a later start": entries(1, 2, 3),
		"a gap":         append(entries(1, 1, 1), entries(1, 3, 3)...),
		"another term":  entries(2, 1, 3),
	} {
		t.Run(name, func(t *testing.T) {
			disk := diskWith(3, 2, 1, 1, 1, 1)
			disk.Tail = nil
			s := newSingleNode(t, disk)
			s.input(2, raft.Message{Type: raft.AppendEntries, Term: 2, Prev: raft.EntryID{Term: 1, Index: 4}, Commit: 3})
			request := s.node.Output(raft.Credit{ApplyBytes: 100}).Load[0]
			defer func() {
				if recover() == nil {
					t.Error("no panic")
				}
			}()
			s.node.Loaded(raft.Loaded{Request: request, Entries: loaded})
		})
	}
}
