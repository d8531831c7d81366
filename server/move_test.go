package server

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// update gives a member another peer URL, which it still has to be restarted with.
func (c *cluster) update(i int, url string, via ...int) {
	c.t.Helper()
	if _, err := c.client(via...).MemberUpdate(within(c.t, poll.Limit), c.members[i].MemberID(), []string{url}); err != nil {
		c.t.Fatalf("member update: %v", err)
	}
}

// move is update and restart.
func (c *cluster) move(i int, via ...int) {
	c.t.Helper()
	url := freeURL(c.t)
	c.update(i, url, via...)
	if err := c.members[i].Stop(); err != nil {
		c.t.Fatal(err)
	}
	c.configs[i].ListenPeerURLs, c.configs[i].InitialAdvertisePeerURLs = url, url
	c.configs[i].InitialCluster = c.configs[i].Name + "=" + url
	c.start(i)
	c.ready(i)
}

// put writes through some members, through any by default. If a member has just ended that
// led, a request could still go to it and time out, as etcd's do. So the members that are
// named must know who leads. Without named members, put returns when the write is durable on all
// running members: a majority acknowledges it, but callers go on to stop or damage any member.
func (c *cluster) put(value string, via ...int) {
	c.t.Helper()
	c.await("leader that runs", func() bool { return !slices.ContainsFunc(via, func(i int) bool { return !c.led(i) }) })
	resp, err := c.client(via...).Put(within(c.t, poll.Limit), "k", value)
	if err != nil {
		c.t.Fatalf("put %s: %v", value, err)
	}
	if len(via) == 0 {
		c.await("copy on each member", func() bool {
			return !slices.ContainsFunc(c.members, func(s *Server) bool { return lacks(s, resp.Header.Revision) })
		})
	}
}

// lacks reports whether a running member has yet to apply a revision, or to sync its entry.
func lacks(s *Server, revision int64) bool {
	select {
	case <-s.Stopped():
		return false
	default:
		st := s.Status()
		return st.Revision < revision || uint64(st.Raft.Persisted) < st.Applied
	}
}

// led reports whether the leader that a member knows runs and leads.
func (c *cluster) led(i int) bool {
	leader := c.members[i].Status().Raft.Leader
	return slices.ContainsFunc(c.members, func(m *Server) bool {
		select {
		case <-m.Stopped():
			return false
		default:
			return raft.NodeID(m.MemberID()) == leader && m.Status().Raft.Role == raft.Leader
		}
	})
}

// awaitRestartRecorded waits until every other member has the second start of member i on its disk.
// Ready proves only that a quorum knows of the start.
func (c *cluster) awaitRestartRecorded(i int) {
	c.t.Helper()
	restarted := func(p wal.HighWaterMark) bool { return uint64(p.ID) == c.members[i].MemberID() && p.Boot == 2 }
	for j, cfg := range c.configs {
		if j != i {
			c.await("record of the restart", func() bool { return slices.ContainsFunc(wal.Remembered(nil, cfg.DataDir+"/member/wal"), restarted) })
		}
	}
}

// The peer URLs of all members change before any is restarted, the leader's too.
// Writes go on, and a member may also come back at its old URL. Only a peer that was running
// meanwhile knows that URL, so each restart waits for all peers to record the previous restart.
func TestURLsChangeBeforeRestart(t *testing.T) {
	t.Parallel()
	for _, n := range []int{2, 3} {
		t.Run(fmt.Sprint(n, " members"), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, n)
			c.put("before")
			for i := range c.members {
				c.update(i, freeURL(t))
				c.put("updated")
			}
			time.Sleep(2 * time.Second) // an election timeout, in which a lost quorum would show
			c.put("later")
			for i := range c.members {
				if err := c.members[i].Stop(); err != nil {
					t.Fatal(err)
				}
				c.start(i)
				c.ready(i)
				c.awaitRestartRecorded(i)
			}
			c.put("restarted where it was")
		})
	}
}

// The peer URLs of two members change while the third is down. It comes back.
func TestURLsChangeWhileDown(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	if err := c.members[0].Stop(); err != nil {
		t.Fatal(err)
	}
	c.move(1, 1, 2)
	c.move(2, 1, 2)
	c.put("moved", 1, 2)
	c.start(0)
	c.ready(0)
	c.put("back", 0)
}

// One member is forced while the others are down, and refuses them when they return. A single
// one of them stops nobody. Together they serve, and the forced member withdraws.
func TestOneVoiceEndsNobody(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.put("before")
	for i := range c.members {
		c.halt(i)
	}
	var log syncBuffer
	c.configs[0].ForceNewCluster, c.configs[0].Logger = true, NewLogger(&log, slog.LevelWarn)
	c.start(0)
	c.ready(0)
	c.start(2)
	awaitLog(t, &log, "refusing a member")
	time.Sleep(3 * time.Second) // the forced member must not withdraw meanwhile
	c.put("alone", 0)
	c.start(1)
	c.ready(1)
	c.put("after", 1, 2)
	select {
	case <-c.members[0].Stopped():
	case <-time.After(30 * time.Second):
	}
	if err := c.members[0].Stop(); !errors.Is(err, recovery.ErrWithdrawn) {
		t.Errorf("the forced member stopped with %v", err)
	}
	c.members = c.members[1:]
}
