package raft

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// remembering is member 1 of three; it remembers of member 2: start 4, term 7,
// entry 50 acknowledged there.
func remembering(t *testing.T, peers ...HighWaterMark) *Node {
	t.Helper()
	n, err := New(Config{
		ID: 1, Incarnation: 101, Boot: 2, Nonce: 12, ElectionTicks: 10, HeartbeatTicks: 2, Rand: rand.New(rand.NewPCG(1, 1)),
		MessageEntriesMax: 10, MessageBytesMax: 1000, InflightMessagesMax: 4, InflightBytesMax: 1000,
		UncommittedBytesMax: 1000, TailBytesMax: 1000, TailEntriesMax: 10,
	}, DiskState{HardState: HardState{Term: 7}, Snapshot: SnapshotMeta{Config: ConfigAt{Config: conf("1v", "2v", "3v")}}, Peers: peers})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

var mark2 = HighWaterMark{ID: 2, Incarnation: 102, Boot: 4, Nonce: 44, Term: 7, Match: 50}

func sentBy(n *Node, kind MessageType) (list []Message) {
	for _, m := range n.Output(Credit{}).Send {
		if m.Type == kind {
			list = append(list, m)
		}
	}
	return list
}

// TestAdmit: which life counts, told what is remembered.
func TestAdmit(t *testing.T) {
	for name, c := range map[string]struct {
		life    Epoch
		admit   bool
		forgets bool // for good
	}{
		"the same life":                          {Epoch{Boot: 4, Nonce: 44, Term: 6, Last: 10}, true, false},
		"a late message of an earlier life":      {Epoch{Boot: 3, Nonce: 33, Term: 6, Last: 9}, false, false},
		"the next life, all there":               {Epoch{Boot: 5, Nonce: 55, Term: 7, Last: 50}, true, false},
		"the next life, a later term, cut":       {Epoch{Boot: 5, Nonce: 55, Term: 8, Last: 20}, true, false},
		"the next life, a lower term":            {Epoch{Boot: 5, Nonce: 55, Term: 6, Last: 90}, false, true},
		"the next life, an entry short":          {Epoch{Boot: 5, Nonce: 55, Term: 7, Last: 49}, false, true},
		"a copy that counts as far":              {Epoch{Boot: 4, Nonce: 45, Term: 7, Last: 50}, false, true},
		"a copy of long ago":                     {Epoch{Boot: 2, Nonce: 20, Term: 1, Last: 1}, false, false},
		"a message that tells of no life":        {Epoch{}, true, false},
		"a life much later, with all and more":   {Epoch{Boot: 9, Nonce: 99, Term: 9, Last: 99}, true, false},
		"a life much later, that lacks an entry": {Epoch{Boot: 9, Nonce: 99, Term: 7, Last: 3}, false, true},
	} {
		n := remembering(t, mark2)
		n.Receive(Message{Type: RequestPreVote, From: 2, To: 1, Incarnation: 102, Term: 9, LogEnd: EntryID{Term: 7, Index: 99}, Epoch: c.life})
		out := n.Output(Credit{})
		granted := slices.ContainsFunc(out.Send, func(m Message) bool { return m.Type == RequestPreVoteReply && !m.Reject })
		told := slices.ContainsFunc(out.Send, func(m Message) bool {
			return m.Type == Disown && m.Fence.Nonce == c.life.Nonce && m.Fence.Mark.Boot == 4 && m.Fence.Mark.Match == 50
		})
		if granted != c.admit || told != !c.admit || n.identity.peerMarks.rolledBack(2) != c.forgets {
			t.Errorf("%s: granted %v, told %v, disowned %v; mark %s", name, granted, told, n.identity.peerMarks.rolledBack(2), n.identity.peerMarks.find(2))
		}
		// What was found out is kept, also over this member's own start.
		list, _, _ := n.HighWaterMarks()
		again := remembering(t, list...)
		again.Receive(Message{Type: RequestPreVote, From: 2, To: 1, Incarnation: 102, Term: 20, LogEnd: EntryID{Term: 19, Index: 99},
			Epoch: Epoch{Boot: 10, Nonce: 100, Term: 19, Last: 99}})
		if got := len(sentBy(again, RequestPreVoteReply)) == 1; got == c.forgets {
			t.Errorf("%s: a later life of it is heard: %v", name, got)
		}
	}
}

// A peer that restarts repeatedly with the same disk has lost nothing. In a later term, its log may have any length.
func TestRestartWithUnchangedDiskIsAccepted(t *testing.T) {
	for _, disk := range []Epoch{{Term: 7, Last: 50}, {Term: 8, Last: 0}, {Term: 8, Last: 1}, {Term: 8, Last: 90}} {
		n := remembering(t, mark2)
		for boot := mark2.Boot + 1; boot <= mark2.Boot+3; boot++ {
			epoch := Epoch{Boot: boot, Nonce: 100 + boot, Term: disk.Term, Last: disk.Last}
			n.Receive(Message{Type: Announce, From: 2, To: 1, Incarnation: 102, Term: disk.Term, Epoch: epoch})
			if sent := sentBy(n, Disown); len(sent) > 0 {
				t.Errorf("the start %+v is rejected with %v", epoch, sent)
			}
		}
	}
}

// TestMarksRise: what is remembered is what was durable there, and no more.
func TestMarksRise(t *testing.T) {
	life := Epoch{Boot: 1, Nonce: 5}
	from2 := func(m Message) Message {
		m.From, m.To, m.Incarnation, m.Epoch = 2, 1, 102, life
		return m
	}
	n := remembering(t)
	for _, c := range []struct {
		m    Message
		term Term
		turn bool
	}{
		{Message{Type: RequestPreVote, Term: 90}, 0, true},       // would campaign; the life itself is new
		{Message{Type: RequestPreVoteReply, Term: 90}, 0, false}, // echoed
		{Message{Type: RequestPreVoteReply, Term: 5, Reject: true}, 5, true},
		{Message{Type: HeartbeatReply, Term: 5}, 5, false},
		{Message{Type: HeartbeatReply, Term: 4}, 5, false}, // late
		{Message{Type: AppendEntriesReply, Term: 6, Reject: true, Match: 70}, 6, true},
	} {
		before, _ := n.HighWaterMarkChanges()
		n.Receive(from2(c.m))
		after, _ := n.HighWaterMarkChanges()
		if p := n.identity.peerMarks.find(2); p.Term != c.term || p.Match != 0 || (after > before) != c.turn {
			t.Errorf("after %v: %s, turned %v", c.m, p, after > before)
		}
	}
	n.Receive(from2(Message{Type: AppendEntriesReply, Term: 6, Match: 30}))
	n.Receive(from2(Message{Type: AppendEntriesReply, Term: 6, Match: 20}))
	if p := n.identity.peerMarks.find(2); p.Match != 30 {
		t.Errorf("acknowledged 30, remembered %s", p)
	}
	// Another incarnation is another disk: it owes nothing.
	m := from2(Message{Type: HeartbeatReply, Term: 1})
	m.Incarnation, m.Epoch = 103, Epoch{Boot: 1, Nonce: 6}
	n.identity.firstSeen = nil // as after a start: nobody is bound
	n.Receive(m)
	if p := n.identity.peerMarks.find(2); p.Incarnation != 103 || p.Term != 1 || p.Match != 0 {
		t.Errorf("another incarnation: %s", p)
	}
}

// TestDisowned: who hears that it has forgotten falls silent for good; answers
// to an earlier life of it are not for it.
func TestDisowned(t *testing.T) {
	n := remembering(t)
	told := Message{Type: Disown, From: 2, To: 1, Incarnation: 102, Term: 1,
		Fence: &Fence{Nonce: 11, Mark: HighWaterMark{ID: 1, Incarnation: 101, Boot: 3, Term: 9, Match: 4}}}
	n.Receive(told)
	if out := n.Output(Credit{}); out.Fenced != nil {
		t.Fatal("it was another life that was meant")
	}
	told.Fence = &Fence{Nonce: 12, Mark: told.Fence.Mark}
	n.Receive(told)
	f := n.Output(Credit{}).Fenced
	if f == nil || f.By != 2 || f.Mark.Boot != 3 || f.Epoch.Boot != 2 || f.Epoch.Term != 7 {
		t.Fatalf("notice %+v", f)
	}
	for range 100 {
		n.Tick()
	}
	n.Campaign()
	n.Receive(Message{Type: RequestVote, From: 3, To: 1, Incarnation: 103, Term: 30, LogEnd: EntryID{Term: 29, Index: 99}})
	if out := n.Output(Credit{Persist: true}); len(out.Send) > 0 || out.Persist != nil || n.Term() != 7 {
		t.Errorf("it goes on: %+v", out)
	}
}

// TestAnnounce: the first tick tells all others of this life, and a link that
// comes up tells its member once more.
func TestAnnounce(t *testing.T) {
	n := remembering(t)
	n.Tick()
	first := sentBy(n, Announce)
	n.Tick()
	n.Announce(3)
	again := sentBy(n, Announce)
	if len(first) != 2 || first[0].Epoch != (Epoch{Boot: 2, Nonce: 12, Term: 7}) || len(again) != 1 || again[0].To != 3 {
		t.Errorf("announced %v, then %v", first, again)
	}
	other := remembering(t)
	other.Receive(Message{Type: Announce, From: 2, To: 1, Incarnation: 102, Term: 30, Epoch: Epoch{Boot: 1, Nonce: 1}})
	if other.Term() != 7 {
		t.Error("a member that comes back makes nobody step up")
	}
}

// A member that has lost its whole log doesn't list the leader, and must still show its Epoch to that leader.
func TestLostEntriesAreAnnouncedToUnlistedLeader(t *testing.T) {
	n := remembering(t)
	n.Receive(Message{Type: Heartbeat, From: 4, To: 1, Incarnation: 104, Term: 7, Commit: 9})
	if sent := sentBy(n, Announce); len(sent) != 1 || sent[0].To != 4 || sent[0].Epoch != n.Epoch() {
		t.Errorf("announced %v", sent)
	}
}

// TestLeaderForgetsAcknowledgements: an entry needs a quorum of disks that hold
// it; that of a member which has forgotten is none.
func TestLeaderForgetsAcknowledgements(t *testing.T) {
	n := leaderOfOne(t)
	if n.matchOf(2) != 0 {
		t.Fatal("nothing is acknowledged yet")
	}
	say := func(m Message, life Epoch) {
		m.From, m.To, m.Incarnation, m.Term, m.Epoch = 2, 1, 102, n.Term(), life
		n.Receive(m)
	}
	say(Message{Type: AppendEntriesReply, Match: 1}, Epoch{Boot: 1, Nonce: 7})
	if n.matchOf(2) != 1 {
		t.Fatal("acknowledged, and not counted")
	}
	say(Message{Type: HeartbeatReply}, Epoch{Boot: 2, Nonce: 8, Term: n.Term(), Last: 0})
	if n.matchOf(2) != 0 || n.acknowledgedBy(2) != 1 {
		t.Error("the acknowledgement of a disk that forgot still counts")
	}
	if err := CheckState(n); err != nil {
		t.Error(err)
	}
}

// The driver may store a mark for the member itself. That mark describes no peer.
func TestOwnMarkIsNotLoaded(t *testing.T) {
	n := remembering(t, HighWaterMark{ID: 1, Incarnation: 101, Boot: 1}, mark2)
	if list, _, _ := n.HighWaterMarks(); !slices.Equal(list, []HighWaterMark{mark2}) {
		t.Errorf("the marks are %v, want only the mark of member 2", list)
	}
}

// A member remembers nothing about a sender that its configuration doesn't list. Such senders cost no memory, and their IDs
// can be used with any disk.
func TestStrangerLeavesNoRecord(t *testing.T) {
	n := remembering(t)
	for disk := range Incarnation(50) {
		n.Receive(Message{Type: RequestPreVote, From: 4, To: 1, Incarnation: 1 + disk, Term: 8, Epoch: Epoch{Boot: 1, Nonce: 1}})
		if sent := sentBy(n, RequestPreVoteReply); len(sent) != 1 || sent[0].Reject {
			t.Fatalf("disk %d gets the response %v", 1+disk, sent)
		}
	}
	if list, _, _ := n.HighWaterMarks(); len(list) > 0 {
		t.Errorf("the marks are %v, want none", list)
	}
}
