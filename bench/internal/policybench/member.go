package policybench

import (
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/disk/testdisk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
)

// member drives a Replica with one goroutine per actor.
type member struct {
	cluster *cluster
	replica *replica.Replica
	disk    *testdisk.Modelled
	began   time.Time                  // the time of tick 0
	boxes   [3]*harness.Mailbox[input] // by replica.ActorID
	links   map[raft.NodeID]*link
	// syncs and marks are the WAL's counters after the log actor's last step.
	syncs, marks atomic.Uint64
}

// input is an item in an actor's queue: either an event or a client's request.
type input struct {
	event   replica.Event
	request *replica.Request
}

func (m *member) post(ev replica.Event) { m.boxes[replica.ActorOf(ev)].Put(input{event: ev}) }

// campaign advances the core's time until the election timeout, before the actors run.
func (m *member) campaign() {
	var out replica.Output
	for core := m.replica.Core; core.Status().Role == raft.Follower; {
		core.Step(replica.TickEvent{To: replica.ToCore}, &out)
		core.Flush(&out)
	}
	m.carryOut(&out)
}

// runClock wakes the actors at each tick, until the cluster stops.
func (m *member) runClock() {
	for ctxtime.Sleep(m.cluster.ctx, tick-time.Since(m.began)%tick) {
		for _, box := range m.boxes {
			box.Signal()
		}
	}
}

// run steps an actor until the cluster stops.
func (m *member) run(id replica.ActorID) {
	actor, told := m.replica.Actor(id), 0
	var out replica.Output
	var inputs []input
	for {
		select {
		case <-m.boxes[id].Wake():
		case <-m.cluster.ctx.Done():
			return
		}
		inputs = m.boxes[id].Take(inputs)
		if passed := int(time.Since(m.began)/tick) - told; passed > 0 {
			told += passed
			actor.Step(replica.TickEvent{To: id, Ticks: passed}, &out)
		}
		var requests []*replica.Request
		for _, in := range inputs {
			if in.request != nil {
				requests = append(requests, in.request)
			} else {
				actor.Step(in.event, &out)
			}
		}
		clear(inputs)
		if len(requests) > 0 {
			actor.Step(replica.SubmitEvent{Requests: requests}, &out)
		}
		actor.Flush(&out)
		if id == replica.ToLog {
			stats := m.replica.Log.Stats()
			m.syncs.Store(stats.Syncs)
			m.marks.Store(stats.Marks)
		}
		m.carryOut(&out)
	}
}

func (m *member) carryOut(out *replica.Output) {
	c := m.cluster
	for _, err := range []error{out.Fatal, out.PolicyError} {
		if err != nil {
			c.stop(err)
			return
		}
	}
	for _, f := range out.Frames {
		m.links[f.To].send(f.Frame)
	}
	if m == c.members[0] {
		c.flushResponses()
	}
	for _, ev := range out.Events {
		m.post(ev)
	}
	for _, job := range out.Jobs {
		c.jobs.Add(1)
		c.running.Go(func() { m.runJob(job) })
	}
	for _, t := range out.Timers {
		time.AfterFunc(time.Duration(t.Micros)*time.Microsecond, func() { m.post(t.Event) })
	}
	for _, o := range out.Snapshots { // a follower that is so far behind stays behind
		m.post(replica.SnapshotSentEvent{To: o.To, Last: o.Last})
	}
	out.Reset()
}

func (m *member) runJob(job replica.Job) {
	defer m.cluster.jobs.Add(-1)
	for {
		if done, err := job.Step(); done || err != nil {
			m.post(replica.JobDoneEvent{Job: job, Err: err})
			return
		}
	}
}

// close releases the member's files after its goroutines have ended. The WAL first needs its jobs back.
func (m *member) close() {
	for _, in := range m.boxes[replica.ToLog].Take(nil) {
		if _, done := in.event.(replica.JobDoneEvent); done {
			m.replica.Log.Step(in.event, &replica.Output{})
		}
	}
	_ = m.replica.Close() // reports the syncs that the stop has interrupted; the files are removed next
}
