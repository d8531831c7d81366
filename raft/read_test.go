package raft_test

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// A response completes only the read that it names. Another read may have begun after the leader chose the index.
func TestReadIndexReplyCompletesOnlyItsRead(t *testing.T) {
	s := followerOf3(t)
	var ids []raft.ReadID
	for range 20 {
		id, err := s.node.ReadIndex()
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
		s.run()
	}
	for k, id := range slices.Backward(ids) {
		reply := raft.Message{Type: raft.ReadIndexReply, Term: 3, Read: id, Commit: raft.Index(k)}
		s.input(2, raft.Message{Type: raft.ReadIndexReply, Term: 3, Read: id, Commit: 99}) // not from the leader
		s.input(3, reply)
		s.input(3, reply)
		want := []raft.ReadReady{{ID: id, Index: raft.Index(k), Term: 3}}
		if got := s.node.Output(raft.Credit{}).Reads; !slices.Equal(got, want) {
			t.Fatalf("the completed reads are %v, want %v", got, want)
		}
	}
}

// A member without a leader fails each read at once.
func TestReadNeedsALeader(t *testing.T) {
	s := newSingleNode(t, diskWith(3, 1, 1))
	for range 10 * defaultConfig().ElectionTicks {
		if _, err := s.node.ReadIndex(); err != raft.ErrNoLeader {
			t.Fatalf("a read on a %s returns the error %v", s.node.Role(), err)
		}
		s.tick(1)
	}
}

// A leader that can't confirm reads yet keeps a bounded number of its peers' reads, and confirms those reads later. The
// leader refuses further reads, but doesn't respond to a stalled member, which repeats its request.
func TestWaitingReadsAreBounded(t *testing.T) {
	const bound, excess = 4096, 3
	for unsynced, wantRefused := range map[bool]int{false: excess, true: 0} {
		l := &readLeader{singleNode: newSingleNode(t, diskWith(5, 1, 1))}
		l.lead(5)
		for seq := range uint64(bound + excess) {
			l.input(4, raft.Message{Type: raft.ReadIndex, Term: 2, Read: raft.ReadID{Node: 4, Seq: seq}, Unsynced: unsynced})
		}
		refused := count(l.node.Output(raft.Credit{}).Send, raft.ReadIndexReply)
		l.replicated(2, 2, 3)
		if confirmed := len(l.acknowledge(1)); confirmed != bound || refused != wantRefused {
			t.Errorf("unsynced %t: %d reads confirmed and %d refused, want %d and %d", unsynced, confirmed, refused, bound, wantRefused)
		}
	}
}
