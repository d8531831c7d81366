package raft_test

import (
	"slices"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
)

// readLeader leads five voters in term 2, and receives reads from member 2.
type readLeader struct {
	*singleNode
	seq uint64
}

// newReadLeader returns a leader whose last read round took the given number of ticks.
func newReadLeader(t *testing.T, ticks int) *readLeader {
	l := &readLeader{singleNode: newSingleNode(t, diskWith(5, 1, 1))}
	l.lead(5)
	for id := raft.NodeID(2); id <= 5; id++ {
		l.receive(id, raft.Message{Type: raft.AppendEntriesReply, Term: 2, Match: 2})
	}
	round := l.read()
	l.tick(ticks)
	if got := l.acknowledge(round); len(got) != 1 {
		t.Fatalf("the first round confirmed the reads %v", got)
	}
	return l
}

// read delivers a read, and returns the round that the leader starts for it, or 0.
func (l *readLeader) read() (round uint64) {
	l.seq++
	id := raft.ReadID{Node: 2, Incarnation: 102, Boot: 1, Seq: l.seq}
	for _, m := range l.receive(2, raft.Message{Type: raft.ReadIndex, Term: 2, Read: id}) {
		if m.Type == raft.Heartbeat {
			round = m.Round
		}
	}
	return round
}

// acknowledge delivers a quorum's responses to a round, and returns the numbers of the confirmed reads.
func (l *readLeader) acknowledge(round uint64) (confirmed []uint64) {
	for id := raft.NodeID(2); id <= 3; id++ {
		for _, m := range l.receive(id, raft.Message{Type: raft.HeartbeatReply, Term: 2, Round: round}) {
			if m.Type == raft.ReadIndexReply && !m.Reject {
				confirmed = append(confirmed, m.Read.Seq)
			}
		}
	}
	return confirmed
}

func TestReadRoundsArePipelinedOnlyWhileSlow(t *testing.T) {
	for ticks, want := range []bool{false, false, true, true} {
		l := newReadLeader(t, ticks)
		l.read()
		if l.read() != 0 {
			t.Errorf("after a round of %d ticks, two rounds began in one tick", ticks)
		}
		l = newReadLeader(t, ticks)
		l.read()
		l.tick(1)
		if got := l.read() != 0; got != want {
			t.Errorf("after a round of %d ticks, a round was pipelined: %t", ticks, got)
		}
	}
	l := newReadLeader(t, 2)
	l.acknowledge(l.read())
	l.read()
	l.tick(1)
	if l.read() != 0 {
		t.Error("a round was pipelined although the last round was fast")
	}
}

// An acknowledgement confirms its own round and earlier rounds, but no later round.
func TestPipelinedReadRoundsAreConfirmedInOrder(t *testing.T) {
	l := newReadLeader(t, 2)
	var rounds []uint64
	for range 4 {
		rounds = append(rounds, l.read())
		l.tick(1)
	}
	for _, step := range []struct {
		round uint64
		want  []uint64
	}{{rounds[0], []uint64{2}}, {rounds[2], []uint64{3, 4}}, {rounds[1], nil}, {rounds[3], []uint64{5}}} {
		if got := l.acknowledge(step.round); !slices.Equal(got, step.want) {
			t.Errorf("round %d of %v confirmed the reads %v, want %v", step.round, rounds, got, step.want)
		}
	}
}

func TestDeposedLeaderFailsPipelinedReads(t *testing.T) {
	l := newReadLeader(t, 2)
	var own []raft.ReadID
	for range 3 {
		id, err := l.node.ReadIndex()
		if err != nil {
			t.Fatal(err)
		}
		own = append(own, id)
		l.read()
		l.tick(1)
	}
	l.node.Receive(raft.Message{Type: raft.Heartbeat, From: 3, To: 1, Incarnation: 103, Term: 3, Round: 1})
	out := l.node.Output(raft.Credit{})
	var failed []raft.ReadID
	for _, r := range out.Reads {
		if r.Err == raft.ErrLeaderChanged {
			failed = append(failed, r.ID)
		}
	}
	rejected := slices.DeleteFunc(out.Send, func(m raft.Message) bool { return m.Type != raft.ReadIndexReply || !m.Reject })
	if !slices.Equal(failed, own) || len(rejected) != 3 {
		t.Errorf("of the reads %v, %v failed; the rejections are %v", own, failed, rejected)
	}
}

func TestReadRoundsAreBounded(t *testing.T) {
	const roundsMax = 64
	l := newReadLeader(t, 2)
	first := l.read()
	last := first
	for range 2 * roundsMax {
		l.acknowledge(first - 1) // keeps the leader from stepping down, and confirms nothing
		l.tick(1)
		last = max(last, l.read())
	}
	if got := len(l.acknowledge(last)); got != roundsMax {
		t.Errorf("%d rounds were in flight, want %d", got, roundsMax)
	}
}
