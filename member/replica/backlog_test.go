package replica

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

const (
	smallLimit = 16 << 10
	valueBytes = 2 << 10
)

func smallLimits(cfg *Config) {
	cfg.UncommittedBytesMax, cfg.InflightBytesMax = smallLimit, smallLimit
	cfg.TailBytesMax, cfg.ApplyBytesMax = smallLimit/2, smallLimit/2
	cfg.MessageBytesMax, cfg.BatchBytesMax = valueBytes, valueBytes
}

func largePut(i int) *Request {
	return write(&mvcc.PutRequest{Key: fmt.Appendf(nil, "k%d", i), Value: []byte(strings.Repeat("v", valueBytes))})
}

// checkEntryMemory compares every member's entries with the bound for smallLimits.
func (c *cluster) checkEntryMemory() {
	c.t.Helper()
	for _, m := range c.nodes {
		if m.r == nil {
			continue
		}
		held, _ := m.r.Core.node.EntryBytes()
		if held += QueuedIn(m.held).EntryBytes; held > 3*smallLimit+4*valueBytes {
			c.t.Fatalf("member %d holds %d bytes of entries", m.id, held)
		}
	}
}

// Whatever happens to a follower, no member's entries outgrow the bound, every put is answered
// without a tick of delay, and the follower catches up afterwards.
func TestEntriesInMemoryAreBounded(t *testing.T) {
	for name, fault := range map[string]func(*member) (end func()){
		"stalled state machine": func(m *member) func() { return m.stall(ToApply) },
		"hung disk":             func(m *member) func() { return m.stall(ToLog) },
		"down":                  func(m *member) func() { m.crash(); return m.start },
		"restart with a long log": func(m *member) func() {
			m.stall(ToApply)
			return func() { m.crash(); m.still, m.held = nil, nil; m.start() }
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, smallLimits)
			l := c.leader()
			end := fault(c.follower())
			for i := range 200 {
				if reply := *l.begin(largePut(i)); reply == nil || reply.Err != nil {
					t.Fatalf("put %d: %+v", i, reply)
				}
				c.checkEntryMemory()
				if i%20 == 0 {
					c.tick(1)
				}
			}
			end()
			c.checkEntryMemory()
			c.checkEqual()
			c.checkEntryMemory()
		})
	}
}

// A burst that exceeds the log's space waits and succeeds. Only what exceeds the backlog as well
// is refused, and has no effect.
func TestBurstWaitsForRoom(t *testing.T) {
	c := newCluster(t, 3, smallLimits)
	l, f := c.leader(), c.follower()
	c.deliver = func(from, _ raft.NodeID, frame transport.Frame) int {
		if m, err := transport.DecodeMessage(frame.Payload); frame.Kind == transport.KindRaft && err == nil && m.Type == raft.AppendEntriesReply {
			return 0
		}
		return 1
	}
	const own, foreign = 100, 30
	errs, burst := map[int]error{}, map[*member][]*Request{}
	for i := range own + foreign {
		r, at := largePut(i), l
		r.Done = func(reply Reply) { errs[i] = reply.Err }
		if i >= own {
			at = f
		}
		burst[at] = append(burst[at], r)
	}
	for _, m := range []*member{l, f} {
		m.queue = append(m.queue, SubmitEvent{Requests: burst[m]})
	}
	c.tick(3)
	c.checkEntryMemory()
	if waiting := l.r.Waiting().Writes; waiting > (backlogFactor+foreignBacklogFactor)*smallLimit/valueBytes {
		t.Errorf("%d commands wait on the leader", waiting)
	}
	c.deliver = nil
	c.tick(20)
	for i := range own + foreign {
		err, answered := errs[i]
		stored := l.get(fmt.Sprint("k", i)) != ""
		switch {
		case !answered || stored != (err == nil):
			t.Errorf("put %d: answered %t with %v, stored %t", i, answered, err, stored)
		case (i < backlogFactor*smallLimit/valueBytes || i >= own) && err != nil:
			t.Errorf("put %d fits into the backlog: %v", i, err)
		case i >= own/2 && i < own && err != ErrTooManyRequests:
			t.Errorf("put %d exceeds the backlog: %v", i, err)
		}
	}
	c.checkEqual()
}
