package operator

import (
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
)

// queueMax bounds the events that a process handles without time passing.
const queueMax = 100_000

// post queues an event for the replica. A nil event is ignored.
func (p *process) post(ev replica.Event) {
	if ev == nil || !p.alive() {
		return
	}
	if p.queue = append(p.queue, ev); len(p.queue) == 1 {
		p.w.after(0, p.drain)
	}
}

func (p *process) submit(r replica.Request, done func(replica.Reply)) {
	r.Done, r.Caller = done, p.root()
	p.post(replica.SubmitEvent{Requests: []*replica.Request{&r}})
}

// drain runs the actors until they are idle. Disk operations take no time in this world.
func (p *process) drain() {
	for i := 0; i < len(p.queue) && p.alive(); i++ {
		if i > queueMax {
			p.w.fail(crashed, "%v never becomes idle", p)
		}
		p.step(p.queue[i])
	}
	p.queue = p.queue[:0]
}

func (p *process) step(ev replica.Event) {
	p.w.observeEvent(p, ev)
	out, actor := &p.out, p.Replica.Actor(replica.ActorOf(ev))
	out.Reset()
	actor.Step(ev, out)
	actor.Flush(out)
	switch {
	case p.tripped:
	case out.Fatal == nil:
		p.carryOut(out)
	case recovery.Restartable(out.Fatal) || errors.Is(out.Fatal, replica.ErrCopied):
		p.exit(out.Fatal)
	default:
		p.w.fail(crashed, "%v: %v", p, out.Fatal)
	}
}

func (p *process) carryOut(out *replica.Output) {
	if p.w.trace != nil {
		for _, e := range out.Trace {
			p.w.logf("%v raft: %v", p, e)
		}
	}
	if out.Peers != nil {
		p.sockets.SetConfig(p.Config.Member, *out.Peers)
	}
	p.queue = append(p.queue, out.Events...)
	for _, f := range out.Frames {
		p.send(f)
	}
	for _, t := range out.Timers {
		p.later(time.Duration(t.Micros)*time.Microsecond, func() { p.post(t.Event) })
	}
	for _, order := range out.Snapshots {
		p.later(5*p.host.Latency, func() { p.sendSnapshot(order) })
	}
	for _, job := range out.Jobs {
		p.runJob(job)
	}
	if out.Removed {
		p.exit(errRemoved)
	}
}

func (p *process) runJob(job replica.Job) {
	var err error
	for done := false; !done && err == nil; {
		done, err = job.Step()
	}
	if job.Owner != replica.ToLog {
		p.w.noteSnapshots(p.volume, p.applied)
	}
	p.post(replica.JobDoneEvent{Job: job, Err: err})
}

func (p *process) self() recovery.Self {
	return recovery.Self{
		Now: p.w.now, Raft: p.Replica.Core.Status(), Serving: p.published, Closed: p.keys.Closed(),
		Removed: p.removed, Alarms: p.Replica.Apply.State().Alarms(),
	}
}

func (p *process) tick() {
	p.later(tick, p.tick)
	actions := p.Monitor.Tick(p.self())
	if p.removed(p.Config.Member) {
		actions.Exit = errRemoved
	}
	if actions.Exit != nil {
		p.exit(actions.Exit)
		return
	}
	p.post(replica.TickEvent{To: replica.ToCore})
	p.post(replica.TickEvent{To: replica.ToLog})
	p.post(replica.TickEvent{To: replica.ToApply})
	for _, ev := range actions.Events {
		p.post(ev)
	}
	for _, id := range actions.Relink {
		p.sockets.HangUp(id)
	}
	for _, url := range actions.Ask {
		p.host.Members(url, func(roster recovery.Roster, err error) {
			if errors.Is(err, recovery.ErrHasData) {
				p.Monitor.PeerWaits(p.self(), roster)
			}
			if err != nil {
				return
			}
			if err := p.Monitor.Confirmed(p.self(), url, roster); err != nil {
				p.exit(err)
			}
		})
	}
	for _, url := range actions.Survey {
		p.host.Survey(url, func(r recovery.Response) { p.Monitor.Surveyed(url, r) })
	}
	p.sockets.Dismiss(2*electionTimeout, p.removed)
	p.sockets.Tick()
	p.saveHome(false)
	p.reviewKeys()
}
