package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// stall makes one of a member's actors stand still, and returns how it goes on.
func (m *member) stall(id ActorID) (resume func()) {
	m.still = func(ev Event) bool { return ActorOf(ev) == id }
	return func() {
		m.still, m.queue, m.held = nil, append(m.held, m.queue...), nil
		m.c.settle()
	}
}

// TestStalledLog: a log whose disk doesn't answer for minutes is given one write and
// one list of what the member remembers of the others, though that goes on changing.
func TestStalledLog(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.leader().mustPut("k", "1")
	m := c.leader() // the others commit without its disk
	resume := m.stall(ToLog)
	for i := range 50 {
		c.leader().mustPut("k", fmt.Sprint(i))
		c.tick(20)
	}
	if q := QueuedIn(m.held); q.Writes != 1 || q.Marks != 1 || q.Loads > 1 {
		t.Errorf("%+v wait for the log", q)
	}
	resume()
	c.checkEqual()
	if m.r.Core.marks.inFlight {
		t.Error("the log has not taken the last marks")
	}
}

// TestStalledStateMachine: reads that a state machine doesn't get to are bounded like
// all other requests, and the bound is gone with them.
func TestStalledStateMachine(t *testing.T) {
	const most = 40
	c := newCluster(t, 3, func(cfg *Config) { cfg.PendingMax = most })
	l := c.leader()
	l.mustPut("k", "1")
	resume := l.stall(ToApply)
	refused, replies := 0, []**Reply{}
	for range 3 * most {
		reply := l.begin(&Request{Kind: Read})
		if *reply != nil && (*reply).Err == ErrTooManyRequests {
			refused++
			continue
		}
		replies = append(replies, reply)
	}
	if q := QueuedIn(l.held); q.Reads > most || refused < 2*most {
		t.Errorf("%d reads wait, %d were refused", q.Reads, refused)
	}
	resume()
	for i, reply := range replies {
		if *reply == nil || (*reply).View == nil {
			t.Fatalf("read %d of %d has no answer", i, len(replies))
		}
	}
	for range 5 * most {
		l.get("k")
	}
}

// A follower that lags because of the network has no write in flight. Its disk is not to blame, so its requests wait.
func TestLaggingFollowerWithIdleDiskIsNotStranded(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	c.deliver = func(_, to raft.NodeID, frame transport.Frame) int {
		if m, err := transport.DecodeMessage(frame.Payload); to == f.id && frame.Kind == transport.KindRaft && err == nil && m.Type == raft.AppendEntries {
			return 0
		}
		return 1
	}
	l.mustPut("k", "v")
	read := f.begin(&Request{Kind: Read})
	c.tick(3 * f.config().ElectionTicks)
	if f.r.Core.Stranded() || *read != nil {
		t.Fatalf("stranded: %t; the read has the reply %+v", f.r.Core.Stranded(), *read)
	}
	c.deliver = nil
	if reply := c.await(read); reply.Err != nil {
		t.Errorf("after the entries have arrived: %v", reply.Err)
	}
}
