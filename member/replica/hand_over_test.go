package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// leaders counts how often the leadership changes during some ticks.
func (c *cluster) leadersWithin(ticks int) (changes int) {
	last := c.leader()
	for range ticks {
		c.tick(1)
		for _, m := range c.nodes {
			if m.r != nil && m.r.Core.node.Role() == raft.Leader && m != last {
				last = m
				changes++
			}
		}
	}
	return changes
}

// A full leader hands over to a member with space; its clients don't notice.
func TestFullLeaderHandsOver(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	l.fs.SetSpace(l.fs.Used())
	for i := range 100 {
		l.mustPut(fmt.Sprintf("k%03d", i), strings.Repeat("v", 3000))
		c.tick(1)
		if c.leader() != l {
			break
		}
	}
	now := c.leader()
	if now == l {
		t.Fatalf("member %d still leads, and its disk is full", l.id)
	}
	for _, m := range c.nodes {
		m.mustPut("after", fmt.Sprint(m.id))
	}
	if n := c.leadersWithin(600); n != 0 {
		t.Errorf("%d more changes of leaders within a minute", n)
	}
	l.fs.SetSpace(-1)
	c.tick(30)
	l.mustPut("after", "again")
	c.checkEqual()
}

// Where full disks leave no quorum with space, nobody takes data, whoever leads, and
// the leadership stays where it is. Deletes and compactions go on.
func TestNoQuorumWithRoom(t *testing.T) {
	for _, full := range []int{2, 3} {
		t.Run(fmt.Sprintf("%d of 3", full), func(t *testing.T) {
			c := newCluster(t, 3, func(cfg *Config) { cfg.SegmentBytes = 1 << 20 })
			l := c.leader()
			l.mustPut("a", "1")
			for i := range full {
				m := c.nodes[(int(l.id)-1+i)%3] // the leader is one of them
				m.fs.SetSpace(m.fs.Used())
			}
			for i := 0; ; i++ {
				c.tick(1)
				if r := c.leader().put(fmt.Sprintf("k%03d", i), strings.Repeat("v", 3000)); r.Err == state.ErrNoSpace {
					break
				} else if r.Err != nil || i == 1000 {
					t.Fatalf("put %d: %v", i, r.Err)
				}
			}
			for _, body := range []state.Body{&mvcc.DeleteRangeRequest{Key: []byte("k000")}, &state.CompactRequest{Revision: 3}} {
				if r := c.leader().ask(write(body)); r.Err != nil {
					t.Errorf("%T: %v", body, r.Err)
				}
			}
			if n := c.leadersWithin(600); n > 1 {
				t.Errorf("%d changes of leaders within a minute", n)
			}
			for _, m := range c.nodes {
				m.fs.SetSpace(-1)
			}
			c.tick(50)
			c.leader().mustPut("b", "2")
			c.checkEqual()
		})
	}
}

// Disks that are full and have space by turns don't keep the leadership moving.
func TestRoomComesAndGoes(t *testing.T) {
	c := newCluster(t, 3, nil)
	changes := 0
	for second := range 60 {
		for i, m := range c.nodes {
			m.fs.SetSpace(-1)
			if (second/2+i)%3 != 0 {
				m.fs.SetSpace(m.fs.Used())
			}
		}
		changes += c.leadersWithin(10)
		c.leader().put("k", strings.Repeat("v", 3000))
	}
	if changes > 6 {
		t.Errorf("%d changes of leaders within a minute", changes)
	}
}

// A follower whose disk is full votes: two of three members are up, so there is a leader.
func TestFullFollowerVotes(t *testing.T) {
	c := newCluster(t, 3, nil)
	l, f := c.leader(), c.follower()
	f.fs.SetSpace(f.fs.Used())
	for i := range 100 {
		l.mustPut(fmt.Sprintf("k%03d", i), strings.Repeat("v", 3000))
	}
	if len(f.r.Log.waiting) == 0 {
		t.Fatal("the follower's disk never filled up")
	}
	l.crash()
	c.tick(50)
	if !slices.ContainsFunc(c.nodes, func(m *member) bool { return m.r != nil && m.r.Core.node.Role() == raft.Leader }) {
		t.Fatal("no leader after five seconds")
	}
	term := f.r.Core.node.Term()
	f.crash()
	f.fs.SetSpace(-1)
	f.start()
	if got := f.r.Core.node.Status(); got.Term != term || got.Vote == 0 {
		t.Errorf("the full member comes back with term %d and vote %v, had promised term %d", got.Term, got.Vote, term)
	}
	l.start()
	c.tick(50)
	c.leader().mustPut("b", "2")
	c.checkEqual()
}

// hang keeps events for the log actor of a member away from it: a sync doesn't return.
func (c *cluster) settleWithout(stuck *member, held *[]Event) {
	for busy := true; busy; {
		busy = false
		for _, m := range c.nodes {
			for m.r != nil && len(m.queue) > 0 {
				busy = true
				ev := m.queue[0]
				m.queue = m.queue[1:]
				if m == stuck && ActorOf(ev) == ToLog {
					*held = append(*held, ev)
					continue
				}
				m.step(ev)
			}
		}
	}
}

// A sync on the leader's disk hangs, and the others commit without it. Another member
// takes over before clients notice, and what waits for the disk has a bound.
func TestHungSyncOnLeader(t *testing.T) {
	c := newCluster(t, 3, nil)
	l := c.leader()
	c.tick(handOverPause * 10)
	if c.leader() != l {
		t.Fatal("the leader has changed")
	}
	var held []Event
	refused := 0 // by others; what the member had taken itself may wait with its disk
	value := []byte(strings.Repeat("v", 1<<20))
	for i := range 200 {
		var reply *Reply
		r := write(&mvcc.PutRequest{Key: fmt.Appendf(nil, "k%d", i%4), Value: value})
		r.Done = func(r Reply) { reply = &r }
		to := l
		for _, m := range c.nodes {
			if m != l && m.r.Core.node.Role() == raft.Leader {
				to = m
			}
		}
		to.queue = append(to.queue, SubmitEvent{Requests: []*Request{r}})
		for range 20 {
			c.settleWithout(l, &held)
			if reply != nil {
				break
			}
			for _, m := range c.nodes {
				m.queue = append(m.queue, TickEvent{To: ToCore}, TickEvent{To: ToLog}, TickEvent{To: ToApply})
			}
		}
		if to != l && (reply == nil || reply.Err != nil) {
			refused++
		}
		for _, m := range c.nodes {
			m.queue = append(m.queue, TickEvent{To: ToCore}, TickEvent{To: ToLog}, TickEvent{To: ToApply})
		}
	}
	st := l.r.Core.node.Status()
	if st.Role == raft.Leader {
		t.Error("the member whose disk hangs still leads")
	}
	if refused > 0 {
		t.Errorf("%d of 200 puts were not acknowledged", refused)
	}
	if gap := int(st.Last - st.Persisted); gap > 64 {
		t.Errorf("%d MiB wait for the disk", gap)
	}
	l.queue = append(l.queue, held...)
	c.tick(50)
	c.checkEqual()
}
