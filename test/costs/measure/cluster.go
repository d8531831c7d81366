package main

import (
	"fmt"
	"log"
	"math/rand/v2"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// cluster drives two replicas on in-memory disks, and delivers every event at once.
type cluster struct {
	members       [2]*member
	leader, other *member
	// While holding is true, the events of the other member's apply actor wait in held.
	holding bool
	held    []replica.Event
}

type member struct {
	disk    *disk.Mem
	config  replica.Config
	replica *replica.Replica
	queue   []replica.Event
}

func newCluster() *cluster {
	c := &cluster{}
	for i := range c.members {
		m := &member{disk: disk.NewMem(), config: replica.DefaultConfig()}
		cfg := &m.config
		cfg.FS, cfg.Dir, cfg.Rand = m.disk, "/data", rand.New(rand.NewPCG(uint64(i), 1))
		cfg.Member, cfg.Cluster, cfg.BatchPolicy, cfg.SegmentBytes = raft.NodeID(i+1), 1, "at-once", 1<<20
		cfg.ElectionTicks, cfg.HeartbeatTicks, cfg.PeerClosedTick = 10, 1, 0
		for id := raft.NodeID(1); id <= 2; id++ {
			cfg.Initial.Members = append(cfg.Initial.Members, raft.Member{ID: id, Voter: true, Address: fmt.Sprint("http://n", id)})
		}
		m.restart()
		c.members[i] = m
	}
	for range 100 {
		c.tick(replica.ToCore)
	}
	if c.leader, c.other = c.members[0], c.members[1]; c.other.replica.Core.Status().Role == raft.Leader {
		c.leader, c.other = c.other, c.leader
	}
	return c
}

func (m *member) restart() {
	m.disk.Kill()
	r, err := replica.Open(m.config)
	check(err)
	m.replica, m.queue = r, nil
}

func (c *cluster) tick(actor replica.ActorID) {
	for _, m := range c.members {
		m.queue = append(m.queue, replica.TickEvent{To: actor})
	}
	c.post()
}

// post delivers events to the leader, and then everything that follows from them.
func (c *cluster) post(events ...replica.Event) {
	if len(events) > 0 {
		c.leader.queue = append(c.leader.queue, events...)
	}
	for len(c.members[0].queue)+len(c.members[1].queue) > 0 {
		for _, m := range c.members {
			batch := m.queue
			m.queue = nil
			for _, ev := range batch {
				c.step(m, ev)
			}
		}
	}
}

func (c *cluster) step(m *member, ev replica.Event) {
	if c.holding && m == c.other && replica.ActorOf(ev) == replica.ToApply {
		c.held = append(c.held, ev)
		return
	}
	var out replica.Output
	actor := m.replica.Actor(replica.ActorOf(ev))
	actor.Step(ev, &out)
	actor.Flush(&out)
	check(out.Fatal)
	m.queue = append(m.queue, out.Events...)
	for _, f := range out.Frames {
		frame, _, err := transport.DecodeFrame(f.Frame)
		check(err)
		ev, err := replica.DecodeFrame(m.config.Member, frame)
		check(err)
		c.members[f.To-1].queue = append(c.members[f.To-1].queue, ev)
	}
	for _, job := range out.Jobs {
		for done := false; !done; {
			var err error
			done, err = job.Step()
			check(err)
		}
		m.queue = append(m.queue, replica.JobDoneEvent{Job: job})
	}
	for _, timer := range out.Timers {
		m.queue = append(m.queue, timer.Event)
	}
}

// ask submits requests to the leader, and returns the last response. Every request must succeed.
func (c *cluster) ask(requests ...*replica.Request) (last replica.Reply) {
	waiting := len(requests)
	for _, r := range requests {
		r.Done = func(reply replica.Reply) {
			check(reply.Err)
			if reply.Result != nil {
				check(reply.Result.Err)
			}
			last, waiting = reply, waiting-1
		}
	}
	c.post(replica.SubmitEvent{Requests: requests})
	if waiting > 0 {
		log.Panicf("%d requests got no response", waiting)
	}
	return last
}

// catchUp lets the other member apply all entries.
func (c *cluster) catchUp() {
	c.other.queue, c.holding, c.held = c.held, false, nil
	c.post()
	for ticks := 0; c.other.replica.Apply.State().AppliedIndex() < c.leader.replica.Apply.State().AppliedIndex(); ticks++ {
		c.tick(replica.ToCore)
		if ticks == 100 {
			log.Panic("the other member doesn't catch up")
		}
	}
}
