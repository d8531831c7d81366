package timed

import (
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
)

// Member drives a replica as the server does. Each actor and each job has its own processor.
type Member struct {
	*replica.Replica
	// Slowness multiplies the duration of the apply actor's steps.
	Slowness time.Duration
	// LongestCommand is the highest mean time of the commands in one event of the apply actor. It is exact for a command
	// that is applied alone, and otherwise too low.
	LongestCommand time.Duration
	// Sync, if set, replaces the default disk, except for jobs. It returns the time to write and sync the given number of bytes.
	Sync func(now time.Duration, bytes int64) time.Duration
	// RoundTrip and LinkKiB, the time to send a KiB, describe the member's links. The slower end of a link counts.
	RoundTrip, LinkKiB time.Duration
	// UploadKiB, if longer than LinkKiB, is the time of each KiB that this member sends.
	UploadKiB time.Duration

	config       replica.Config
	stopped      bool
	suspended    bool
	boot         int              // counts the stops; a step, timer or job of an earlier boot has no effect
	unsynced     map[string]int64 // the bytes of each file
	arrivals     []time.Duration  // of the last frame to each member
	c            *Cluster
	id           raft.NodeID
	actors       [3]actor
	requests     []*replica.Request
	links        []pipe // to each member
	disconnected bool
	applying     pipe // only accounts for the time of the applied commands
	streams      uint64
}

type actor struct {
	queue   []replica.Event
	ticks   int
	owed    time.Duration // for decoding the queued frames
	running bool
	out     replica.Output
}

// Worked returns for how long the member has applied commands, and for how long it has used its busiest link.
func (m *Member) Worked() (applying, sending time.Duration) {
	for _, link := range m.links {
		sending = max(sending, link.worked(m.c.Now))
	}
	return m.applying.worked(m.c.Now), sending
}

func (m *Member) open() {
	r, err := replica.Open(m.config)
	check(err)
	m.Replica = r
}

// Stop ends the member's process. Its pending requests get no response.
func (m *Member) Stop() {
	m.config.FS.(*disk.Mem).Kill()
	m.stopped = true
	m.boot++
	m.Disconnect()
	for _, peer := range m.c.Members {
		peer.post(replica.PeerClosedEvent{Peer: m.id})
	}
}

// Start ends a Stop.
func (m *Member) Start() {
	m.open()
	m.actors, m.requests = [3]actor{}, nil
	m.stopped = false
	m.Connect()
}

// Suspend keeps the member's actors from starting a step for the given time, as SIGSTOP or a CPU quota does.
func (m *Member) Suspend(d time.Duration) {
	m.suspended = true
	m.c.After(d, func() {
		m.suspended = false
		for id := range m.actors {
			m.wake(replica.ActorID(id))
		}
	})
}

// untilStop returns a function that calls f, unless the member has been stopped in the meantime.
func (m *Member) untilStop(f func()) func() {
	boot := m.boot
	return func() {
		if m.boot == boot {
			f()
		}
	}
}

// Disconnect drops the member's frames in both directions.
func (m *Member) Disconnect() { m.disconnected = true }

// Connect ends a Disconnect.
func (m *Member) Connect() {
	m.disconnected = false
	for _, peer := range m.c.Members {
		if peer != m {
			m.post(replica.PeerConnectedEvent{Peer: peer.id})
			peer.post(replica.PeerConnectedEvent{Peer: m.id})
		}
	}
}

func (m *Member) tick() {
	for id := range m.actors {
		m.actors[id].ticks++
		m.wake(replica.ActorID(id))
	}
	m.c.After(time.Duration(m.c.options.Config.TickMicros)*time.Microsecond, m.tick)
}

func (m *Member) post(ev replica.Event) {
	id := replica.ActorOf(ev)
	m.actors[id].queue = append(m.actors[id].queue, ev)
	m.wake(id)
}

// wake schedules a step if the actor is idle and has input.
func (m *Member) wake(id replica.ActorID) {
	a := &m.actors[id]
	if m.stopped || m.suspended || a.running || len(a.queue) == 0 && a.ticks == 0 && (id != replica.ToCore || len(m.requests) == 0) {
		return
	}
	a.running = true
	m.c.After(0, m.untilStop(func() {
		m.c.perform(func() { m.step(id) }, m.untilStop(func() {
			m.carryOut(&a.out)
			a.running = false
			m.wake(id)
		}))
	}))
}

// step lets an actor process its ticks and all of its queue.
func (m *Member) step(id replica.ActorID) {
	a, machine, cost := &m.actors[id], m.Actor(id), &m.c.step.cost
	events := a.queue
	*cost += stepCost + a.owed + time.Duration(len(events))*eventCost
	if a.ticks > 0 {
		machine.Step(replica.TickEvent{To: id, Ticks: a.ticks}, &a.out)
	}
	a.queue, a.ticks, a.owed = nil, 0, 0
	if id == replica.ToCore && len(m.requests) > 0 {
		*cost += time.Duration(len(m.requests)) * requestCost
		events, m.requests = append(events, replica.SubmitEvent{Requests: m.requests}), nil
	}
	if id == replica.ToApply {
		m.applyStep(events, &a.out)
	} else {
		for _, ev := range events {
			machine.Step(ev, &a.out)
		}
		machine.Flush(&a.out)
	}
	check(a.out.Fatal)
	for _, f := range a.out.Frames {
		*cost += perKiB(frameKiB, int64(len(f.Frame)))
	}
}

// applyStep runs the apply actor. Callbacks add the cost of responses while it runs.
func (m *Member) applyStep(events []replica.Event, out *replica.Output) {
	s, cost := m.Apply.State(), &m.c.step.cost
	for _, ev := range events {
		began, before, commands := *cost, counted(s), commandsIn(ev)
		m.Apply.Step(ev, out)
		*cost += counted(s) - before + commands*commandCost
		took := (*cost - began) * m.Slowness
		if commands > 0 {
			m.applying.pass(m.c.Now, took)
			m.LongestCommand = max(m.LongestCommand, took/commands)
		}
	}
	// The store doesn't count a compaction's work. Every step but the last uses all of its budget.
	if s.Store().Compacting() {
		*cost += time.Duration(m.Apply.CompactionBudget()) * compactedCost
	}
	m.Apply.Flush(out)
	*cost *= m.Slowness
}

func (m *Member) carryOut(out *replica.Output) {
	for _, f := range out.Frames {
		m.traceFrame(f.To, f.Frame)
		m.send(m.c.Members[f.To-1], f.Frame)
	}
	for _, ev := range out.Events {
		m.post(ev)
	}
	for _, job := range out.Jobs {
		m.runJob(job)
	}
	for _, t := range out.Timers {
		m.c.After(time.Duration(t.Micros)*time.Microsecond, m.untilStop(func() { m.post(t.Event) }))
	}
	if len(out.Snapshots) > 0 {
		panic("timed: a follower needs a snapshot, but transfers aren't simulated; shorten its lag")
	}
	out.Reset()
}

func (m *Member) send(to *Member, frame []byte) {
	if m.disconnected || to.disconnected {
		return
	}
	size := int64(len(frame))
	sent := m.c.Now + m.links[to.id-1].pass(m.c.Now, perKiB(max(m.UploadKiB, m.LinkKiB, to.LinkKiB), size))
	arrival := &m.arrivals[to.id-1]
	*arrival = max(*arrival, sent+max(m.RoundTrip, to.RoundTrip)/2)
	m.c.After(*arrival-m.c.Now, func() {
		f, _, err := transport.DecodeFrame(frame)
		check(err)
		ev, err := replica.DecodeFrame(m.id, f)
		check(err)
		to.actors[replica.ToCore].owed += perKiB(frameKiB, size)
		to.post(ev)
	})
}

func (m *Member) runJob(job replica.Job) {
	var done bool
	m.c.perform(func() {
		var err error
		m.c.step.job = true
		done, err = job.Step()
		check(err)
		m.c.step.cost += jobStepCost
	}, m.untilStop(func() {
		if done {
			m.traceJob()
			m.post(replica.JobDoneEvent{Job: job})
		} else {
			m.runJob(job)
		}
	}))
}
