package raft_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// Logs and traces print values from the network, so every value has a name.
func TestEveryValueHasAName(t *testing.T) {
	names := map[string]bool{}
	for i := range 256 {
		names[raft.MessageType(i).String()] = true
	}
	if len(names) != 256 {
		t.Errorf("256 message types have %d names", len(names))
	}
	for value, want := range map[fmt.Stringer]string{raft.Leader: "leader", raft.Leader + 1: "role(4)", raft.EntryConfig + 1: "entry(3)"} {
		if got := value.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A trace never shows a refused read as a read at index 0.
func TestReadIndexReplyInATrace(t *testing.T) {
	for refused, want := range map[bool]string{
		false: "n1@3 → n2 ReadIndexReply read=2.b1#7 index=0",
		true:  "n1@3 → n2 ReadIndexReply read=2.b1#7 refused",
	} {
		m := raft.Message{Type: raft.ReadIndexReply, From: 1, To: 2, Term: 3, Read: raft.ReadID{Node: 2, Boot: 1, Seq: 7}, Reject: refused}
		if got := m.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
