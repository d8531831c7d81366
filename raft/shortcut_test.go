package raft_test

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// followerOf3 follows member 3 in term 3, with succession on and a log that ends at 3@2.
func followerOf3(t *testing.T) *singleNode {
	t.Helper()
	cfg := singleNodeConfig(1)
	cfg.PeerClosedTicks = 3
	n, err := raft.New(cfg, diskWith(5, 3, 1, 2, 2))
	if err != nil {
		t.Fatal(err)
	}
	s := &singleNode{t: t, node: n}
	s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 3, Round: 1})
	return s
}

func (s *singleNode) peerClosed(id raft.NodeID) []raft.Message {
	s.sent = nil
	s.node.PeerClosed(id)
	s.run()
	return s.sent
}

func grantsVote(sent []raft.Message) bool {
	return slices.ContainsFunc(sent, func(m raft.Message) bool {
		return (m.Type == raft.RequestVoteReply || m.Type == raft.RequestPreVoteReply) && !m.Reject
	})
}

// TestSuccessionChecksLog: §5.4.1 holds whether the request arrives before or after the news
// of the leader's exit.
func TestSuccessionChecksLog(t *testing.T) {
	for end, want := range map[raft.EntryID]bool{
		{Term: 2, Index: 3}: true, {Term: 3, Index: 1}: true, {Term: 2, Index: 2}: false, {Term: 1, Index: 9}: false,
	} {
		for _, typ := range []raft.MessageType{raft.RequestVote, raft.RequestPreVote} {
			request := raft.Message{Type: typ, Term: 4, LogEnd: end}
			s := followerOf3(t)
			if grantsVote(s.receive(2, request)) || grantsVote(s.peerClosed(4)) {
				t.Errorf("%s granted while the leader runs", typ)
			}
			if grantsVote(s.peerClosed(3)) != want {
				t.Errorf("%s with log end %s before the exit: %v", typ, end, s.sent)
			}
			s = followerOf3(t)
			s.peerClosed(3)
			if grantsVote(s.receive(2, request)) != want {
				t.Errorf("%s with log end %s after the exit: %v", typ, end, s.sent)
			}
		}
	}
}

func TestSuccessionVotesOnceAndDurably(t *testing.T) {
	s := followerOf3(t)
	request := raft.Message{Type: raft.RequestVote, Term: 4, LogEnd: raft.EntryID{Term: 2, Index: 3}}
	s.receive(2, request)
	s.hold = true
	if grantsVote(s.peerClosed(3)) {
		t.Fatal("the vote was sent before its write completed")
	}
	s.hold = false
	s.run()
	if !grantsVote(s.sent) {
		t.Fatalf("no vote after the write: %v", s.sent)
	}
	if grantsVote(s.receive(4, request)) {
		t.Error("two votes in one term")
	}
}

// A member that votes when its leader exits gives the candidate a whole election timeout, whatever its own turn is.
func TestSuccessionLetsTheCandidateFinish(t *testing.T) {
	for _, priority := range []int32{1, -1} {
		s := rankedNode(t, 0, priority, raft.PeerReport{}, raft.PeerReport{})
		s.receive(3, raft.Message{Type: raft.Heartbeat, Term: 1})
		s.receive(2, raft.Message{Type: raft.RequestVote, Term: 2, LogEnd: raft.EntryID{Term: 1, Index: 1}})
		if !grantsVote(s.peerClosed(3)) {
			t.Fatalf("priority %d: no vote in %v", priority, s.sent)
		}
		if ticks := s.ticksUntilCampaign(); ticks < 100 {
			t.Errorf("priority %d: the voter campaigns after %d ticks", priority, ticks)
		}
	}
}

// TestReadShortcut: a leader skips the heartbeat round only if leader and requester are a
// quorum, and an entry of the leader's term is committed.
func TestReadShortcut(t *testing.T) {
	for _, c := range []struct {
		name            string
		voters          int
		from            raft.NodeID
		committed, want bool
	}{
		{"a voter of three", 3, 2, true, true},
		{"before the first commit", 3, 2, false, false},
		{"a learner", 3, 4, true, false},
		{"a voter of four", 4, 2, true, false},
	} {
		disk := diskWith(c.voters, 1, 1)
		disk.Snapshot.Config.Config = voters(c.voters, 1)
		s := newSingleNode(t, disk)
		s.lead(c.voters)
		for id := raft.NodeID(2); c.committed && id <= 3; id++ {
			s.receive(id, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Match: 2})
		}
		read := raft.ReadID{Node: c.from, Incarnation: raft.Incarnation(100 + c.from), Boot: 1, Seq: 1}
		sent := s.receive(c.from, raft.Message{Type: raft.ReadIndex, Term: 2, Read: read})
		if got := count(sent, raft.ReadIndexReply) > 0; got != c.want {
			t.Errorf("%s: the leader sends %v", c.name, sent)
		}
	}
}

// TestPromisedReleasesNoAcknowledgement: a term that is durable in the superblock says nothing
// about entries that still wait for disk space.
func TestPromisedReleasesNoAcknowledgement(t *testing.T) {
	s := followerOf3(t)
	s.hold = true
	s.receive(2, raft.Message{Type: raft.Heartbeat, Term: 4, Round: 1})
	e := raft.Entry{Index: 4, Term: 4, Type: raft.EntryNoop}
	e.CRC = raft.EntryCRC(e)
	s.receive(2, raft.Message{Type: raft.AppendEntries, Term: 4, Prev: raft.EntryID{Term: 2, Index: 3}, Entries: []raft.Entry{e}})
	s.node.VotePersisted(raft.HardState{Term: 4})
	s.run()
	if count(s.sent, raft.AppendEntriesReply) != 0 {
		t.Fatalf("before the write: %v", s.sent)
	}
	s.hold = false
	s.run()
	if count(s.sent, raft.AppendEntriesReply) != 1 {
		t.Errorf("after the write: %v", s.sent)
	}
}

// A vote that became durable outside the log says nothing about a later vote.
func TestPromisedReleasesNoLaterVote(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1))
	s.hold = true
	s.receive(2, raft.Message{Type: raft.RequestVote, Term: 2})
	first, _ := s.node.PendingVote()
	s.receive(3, raft.Message{Type: raft.RequestVote, Term: 3})
	second, _ := s.node.PendingVote()
	for _, durable := range []raft.HardState{first, second} {
		s.node.VotePersisted(durable)
		s.run()
		if grantsVote(s.sent) != (durable == second) {
			t.Errorf("%+v is durable, and the member sends %v", durable, s.sent)
		}
	}
}

// The entries in flight on a closed connection are lost, so the leader must find the follower's position again.
func TestLeaderProbesAClosedPeer(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	s.lead(3)
	s.receive(2, raft.Message{Type: raft.AppendEntriesReply, Term: s.node.Term(), Match: s.node.Status().Last})
	state := func() raft.ProgressState {
		all := s.node.Status().Progress
		return all[slices.IndexFunc(all, func(p raft.Progress) bool { return p.ID == 2 })].State
	}
	before := state()
	s.peerClosed(2)
	if before != raft.Replicate || state() != raft.Probe {
		t.Errorf("the follower's state went from %v to %v", before, state())
	}
}
