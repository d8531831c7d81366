package replica

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// outvote gives a member the verdict that its state is wrong.
func (m *member) outvote() {
	m.queue = append(m.queue, DivergedEvent{At: raft.EntryID{Index: 1, Term: 1}})
	m.c.settle()
}

// A leader has applied a grant with the wrong lease ID. After its verdict, no follower's client may hear that the lease
// is gone.
func TestOutvotedLeaderAnswersNoLeaseRequest(t *testing.T) {
	for _, kind := range []RequestKind{KeepAlive, TimeToLive} {
		c := newCluster(t, 3, nil)
		leader := c.leader()
		follower := c.follower()
		leader.alter = replaceInEntries(write(&state.LeaseGrantRequest{ID: 7, TTL: 60}), write(&state.LeaseGrantRequest{ID: 8, TTL: 60}))
		follower.ask(write(&state.LeaseGrantRequest{ID: 7, TTL: 60}))
		if reply := follower.ask(&Request{Kind: kind, Lease: 7}); reply.TTL != -1 {
			t.Fatalf("the leader's state has the lease: %+v", reply)
		}
		leader.outvote()
		if reply := follower.ask(&Request{Kind: kind, Lease: 7}); reply.Err != nil || reply.TTL < 50 {
			t.Errorf("a request of kind %v after the verdict: %+v", kind, reply)
		}
	}
}

// A diverged leader's snapshot would copy the wrong state to a follower, even if the leader can't transfer leadership.
func TestOutvotedLeaderSendsNoSnapshot(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.SnapshotLogBytesMin = 32 << 10
		cfg.CatchUpEntries = 10
		cfg.TailEntriesMax = 10
	})
	leader, behind := c.leader(), c.follower()
	behind.crash()
	for leader.r.Core.node.FirstIndex() < 20 {
		leader.mustPut("k", strings.Repeat("v", 3000))
	}
	c.deliver = func(_, _ raft.NodeID, f transport.Frame) int {
		if m, err := transport.DecodeMessage(f.Payload); f.Kind == transport.KindRaft && err == nil && m.Type == raft.TimeoutNow {
			return 0
		}
		return 1
	}
	var senders []raft.NodeID
	c.slow = func(m *member, _ SnapshotOrder) { senders = append(senders, m.id) }
	leader.outvote()
	behind.start()
	c.tick(100)
	if len(senders) == 0 || slices.Contains(senders, leader.id) {
		t.Errorf("member %d has diverged; snapshots come from %v, want only the next leader's", leader.id, senders)
	}
}

// The verdict overtakes requests that wait for the apply actor. ErrDiverged promises that a request had no effect, so a
// committed write must get an ambiguous error instead.
func TestOutvotedMemberWithholdsResults(t *testing.T) {
	c := newCluster(t, 3, nil)
	m := c.follower()
	m.stall(ToApply)
	put := m.begin(write(&mvcc.PutRequest{Key: []byte("k"), Value: []byte("v")}))
	read := m.begin(&Request{Kind: Read})
	c.tick(2)
	if got := c.leader().get("k"); got != "v" {
		t.Fatalf("the leader reads %q, want the committed write", got)
	}
	waiting := m.held
	m.stall(ToLog) // the disk delays the exit
	m.queue = append([]Event{DivergedEvent{At: raft.EntryID{Index: 1, Term: 1}}}, waiting...)
	c.settle()
	if reply := c.await(put); reply.Err != ErrStopped || reply.Result != nil {
		t.Errorf("the write: %+v, want only %v", reply, ErrStopped)
	}
	if reply := c.await(read); reply.Err != ErrDiverged || reply.View != nil {
		t.Errorf("the read: %+v, want only %v", reply, ErrDiverged)
	}
}

// replaceInEntries makes a member apply another command of the same size in place of a command.
func replaceInEntries(right, wrong *Request) func(Event) Event {
	return func(ev Event) Event {
		entries := slices.Clone(EntriesOf(ev))
		if len(entries) == 0 {
			return ev
		}
		for i := range entries {
			entries[i].Data = bytes.ReplaceAll(entries[i].Data, right.Body, wrong.Body)
		}
		return WithEntries(ev, entries)
	}
}
