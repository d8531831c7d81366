package raft

import (
	"errors"
	"reflect"
	"testing"
)

// foundWith elects a founder that reads format 3, after its two peers have reported the given formats.
func foundWith(t *testing.T, second, third Format) *Node {
	n := founder(t)
	n.cfg.Format = 3
	n.Report(PeerReport{ID: 2, Format: second})
	n.Report(PeerReport{ID: 3, Format: third})
	n.Campaign()
	grant(n, RequestPreVoteReply, 1, 2, 3)
	grant(n, RequestVoteReply, 1, 2, 3)
	persistAll(n)
	n.Receive(Message{Type: AppendEntriesReply, From: 2, To: 1, Incarnation: 102, Term: 1, Match: n.log.last()})
	return n
}

func TestNewClusterHasTheFormatThatAllFoundersRead(t *testing.T) {
	for third, want := range map[Format]Format{0: 3, 1: 0, 3: 3, 4: 3} {
		if got := foundWith(t, 3, third).config().Format; got != want {
			t.Errorf("a founder reports format %d: the cluster has format %d, want %d", third, got, want)
		}
	}
}

func TestFormatRisesOnlyIfEveryMemberReadsIt(t *testing.T) {
	n := foundWith(t, 3, 1)
	for _, third := range []Format{1, 0} {
		n.Report(PeerReport{ID: 3, Format: third})
		if _, err := n.ProposeConfig(ConfigChange{Format: 2}); !errors.Is(err, ErrFormatUnread) {
			t.Fatalf("a member reports format %d: %v", third, err)
		}
	}
	n.Report(PeerReport{ID: 3, Format: 2})
	if _, err := n.ProposeConfig(ConfigChange{Format: 2, Set: []Member{{ID: 4}}}); !errors.Is(err, ErrFormatUnread) {
		t.Fatalf("a learner has not reported: %v", err)
	}
	for _, to := range []Format{2, 1, 0} {
		at, err := n.ProposeConfig(ConfigChange{Format: to})
		if err != nil || n.config().Format != 2 {
			t.Fatalf("change to format %d: %v, and the format is %d", to, err, n.config().Format)
		}
		persistAll(n)
		n.Receive(Message{Type: AppendEntriesReply, From: 2, To: 1, Incarnation: 102, Term: 1, Match: at.Index})
	}
	if _, err := n.ProposeConfig(ConfigChange{Format: 2, Set: []Member{{ID: 4}}}); err != nil {
		t.Errorf("a change that repeats the current format needs no report: %v", err)
	}
}

func TestFormatIsEncoded(t *testing.T) {
	for _, lineage := range []Lineage{{}, {ID: 7, Index: 1}} {
		want := conf("1v")
		want.Format, want.Lineage = 2, lineage
		if got, err := DecodeConfiguration(AppendConfiguration(nil, want)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	}
}
