package raft_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// leaderOfOldLog leads the given number of voters in term 2. Its 200 entries of term 1 are only on disk, and its no-op has index 201.
func leaderOfOldLog(t *testing.T, size int) *singleNode {
	disk := diskWith(size, 1, slices.Repeat([]raft.Term{1}, 200)...)
	disk.Tail = nil
	s := newSingleNode(t, disk)
	s.lead(size)
	return s
}

// rejectAll delivers the response of a member with an empty log to the first AppendEntries of leaderOfOldLog. It returns the
// leader's request to read entries for that member.
func (s *singleNode) rejectAll(from raft.NodeID) raft.LoadRequest {
	s.t.Helper()
	s.input(from, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Reject: true, RejectedPrev: raft.EntryID{Term: 1, Index: 200}})
	loads := s.node.Output(raft.Credit{}).Load
	if len(loads) != 1 || loads[0].Member != from {
		s.t.Fatalf("the leader requests %v", loads)
	}
	return loads[0]
}

// A probe is one message, so the leader reads no more than one message from disk for a probe.
func TestProbeReadsOneMessage(t *testing.T) {
	cfg := defaultConfig()
	want := raft.LoadRequest{Member: 2, From: 1, To: raft.Index(cfg.MessageEntriesMax), BytesMax: cfg.MessageBytesMax}
	if got := leaderOfOldLog(t, 3).rejectAll(2); got != want {
		t.Errorf("the leader requests %+v, want %+v", got, want)
	}
}

// A read from disk can outlast its purpose, and even the follower's membership. The leader uses only the response to the
// current request.
func TestLeaderIgnoresOvertakenLoad(t *testing.T) {
	s := leaderOfOldLog(t, 3)
	current := s.rejectAll(2)
	for _, old := range []raft.LoadRequest{{Member: 2, From: 5, To: 6}, {Member: 4, From: 1, To: 2}} {
		s.node.Loaded(raft.Loaded{Request: old, Entries: entries(1, old.From, old.To)})
		if out := s.node.Output(raft.Credit{}); !empty(out) {
			t.Errorf("the response to %+v causes %+v", old, out)
		}
	}
	s.node.Loaded(raft.Loaded{Request: current, Entries: entries(1, current.From, current.To)})
	if sent := s.node.Output(raft.Credit{}).Send; count(sent, raft.AppendEntries) != 1 {
		t.Errorf("the response to the current request causes %v", sent)
	}
}

// A delayed rejection says nothing about entries that the follower has acknowledged since, or that the leader never sent.
func TestStaleRejectionLeavesThePipeline(t *testing.T) {
	s := leaderOfOldLog(t, 3)
	s.replicated(201, 2)
	s.propose()
	before := s.node.Status().Progress
	for prev := range raft.Index(300) {
		if prev == 202 { // the entry in flight
			continue
		}
		sent := s.receive(2, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Reject: true, RejectedPrev: raft.EntryID{Term: 1, Index: prev}})
		if after := s.node.Status().Progress; !reflect.DeepEqual(after, before) || len(sent) > 0 {
			t.Fatalf("a rejection at %d changes the progress from %+v to %+v, and causes %v", prev, before, after, sent)
		}
	}
}

// After a failed transfer of a snapshot, the leader tries again as soon as the follower responds, and no sooner.
func TestFailedSnapshotIsSentAgain(t *testing.T) {
	last := raft.EntryID{Term: 1, Index: 200}
	s := newSingleNode(t, raft.DiskState{
		HardState: raft.HardState{Term: 1}, Snapshot: raft.SnapshotMeta{Last: last, Config: raft.ConfigAt{Config: voters(3, 0)}},
	})
	s.lead(3)
	s.input(2, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Reject: true, RejectedPrev: last})
	for attempt := range 20 {
		if to := s.node.Output(raft.Credit{}).SendSnapshot; !slices.Equal(to, []raft.NodeID{2}) {
			t.Fatalf("attempt %d: snapshots go to %v, want member 2", attempt, to)
		}
		s.node.SnapshotSent(2, last, false)
		if to := s.node.Output(raft.Credit{}).SendSnapshot; len(to) > 0 {
			t.Fatalf("attempt %d: the leader tries again before the follower responds", attempt)
		}
		s.input(2, raft.Message{Type: raft.HeartbeatReply, Term: 2})
	}
}

// The leader appends C-new only once C-old,new is committed (Raft §6). The commit of an earlier entry is not enough.
func TestFinalConfigurationWaitsForTheJointCommit(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	s.lead(3)
	s.replicated(2, 2)
	for range 20 {
		s.propose()
	}
	joint, err := s.node.ProposeConfig(raft.ConfigChange{Remove: []raft.NodeID{3}})
	if err != nil {
		t.Fatal(err)
	}
	for match := raft.Index(3); match <= joint.Index; match++ {
		s.replicated(match, 2)
		if st := s.node.Status(); st.Commit != match || st.Config.Config.Joint() != (match < joint.Index) {
			t.Fatalf("with the joint entry at %s and commit index %d, the configuration is %s", joint, st.Commit, st.Config.Config)
		}
	}
}

// A driver can learn late that its member has lost leadership, so the methods for a leader are safe to call on a follower.
func TestLeadersMethodsOnAFollower(t *testing.T) {
	s := followerOf3(t)
	s.node.PeerLags(2)
	s.node.PeerUnreachable(2)
	s.node.OfferSnapshot(2)
	s.node.SnapshotSent(2, raft.EntryID{Term: 1, Index: 1}, true)
	if out := s.node.Output(raft.Credit{Persist: true}); !empty(out) {
		t.Errorf("the follower's output is %+v", out)
	}
	successor := s.node.Successor(func(raft.NodeID) bool { return false })
	if successor != 0 || s.node.MatchMax() != 0 || s.node.PeersHaveQuorum() {
		t.Errorf("successor n%s, highest match index %d, peers have a quorum: %t", successor, s.node.MatchMax(), s.node.PeersHaveQuorum())
	}
}
