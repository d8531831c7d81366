package timed

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/sim/internal/random"
)

// variant selects one of the runs of a loadCase.
type variant struct {
	admission bool
	length    time.Duration // multiplies the length of the phases
	load      float64       // multiplies the open loads' rates; 0 leaves only the bystanders
}

// trial is one run of a loadCase.
type trial struct {
	*run
	variant
	c          *loadCase
	began, end time.Duration
	phase      time.Duration
	pending    int
	records    []record // of each client
	// modest has the bystanders' percentiles in the last half of the last phase.
	modest [][columns]time.Duration
}

// record has the outcomes of a client's requests, except for those that the client has canceled.
type record struct {
	sent, took []time.Duration // of the successful requests
	failed     int
}

// phaseLength is long enough for some tens of the slowest commits and commands.
func (c *loadCase) phaseLength() time.Duration {
	length := 2 * time.Second
	for _, p := range c.phases {
		length = max(length, 20*(p.disk.longest()+p.roundTrip))
	}
	for _, l := range c.clients {
		length = max(length, 20*c.serviceTime(l.command))
	}
	return length
}

func (c *loadCase) try(t *testing.T, v variant) *trial {
	o := Options{Members: c.members, Sync: ms, RoundTrip: ms / 5, Config: replica.DefaultConfig()}
	o.Config.DisableAdmission = !v.admission
	o.Config.CatchUpEntries = 1 << 30 // snapshots can't be sent
	o.Config.SnapshotLogBytesMin = 1 << 40
	r := &trial{run: startRun(t, o, row{}, atLeader), variant: v, c: c, records: make([]record, len(c.clients))}
	r.run.load("keys", comparedKeys)
	r.setConditions(c.phases[0])
	for _, m := range r.Members {
		if c.modest && (m != r.byRole[c.odd] || c.oddity == "" || c.oddity == farAway) {
			r.bystanders = append(r.bystanders, newBystander(m, 100*ms, 5))
		}
	}
	r.Run(time.Second)
	r.schedule()
	r.Run(r.end - r.phase/2 - r.Now)
	r.observe(r.phase / 2)
	r.Await(patience, func() bool { return r.pending == 0 })
	r.Await(patience, func() bool {
		return !slices.ContainsFunc(r.bystanders, func(b *bystander) bool { return b.waiting > 0 })
	})
	for _, b := range r.bystanders {
		r.modest = append(r.modest, b.takeP90())
	}
	return r
}

// schedule starts the clients, and plans the phases and the interruption.
func (r *trial) schedule() {
	r.began = r.Now
	r.phase = r.length * r.c.phaseLength()
	r.end = r.began + r.phase*time.Duration(len(r.c.phases))
	for i, p := range r.c.phases[1:] {
		r.After(time.Duration(i+1)*r.phase, func() { r.setConditions(p) })
	}
	odd := r.byRole[r.c.odd]
	switch r.c.oddity {
	case cutOff:
		r.After(r.phase/16, odd.Disconnect)
		r.After(r.phase/4, odd.Connect)
	case restarted:
		r.After(r.phase/16, odd.Stop)
		r.After(r.phase/4, odd.Start)
	}
	for i, l := range r.c.clients {
		if r.variant.load > 0 {
			r.startClient(i, l)
		}
	}
}

func (r *trial) setConditions(p conditions) {
	for i, m := range r.byRole {
		disk := p.disk
		m.RoundTrip, m.LinkKiB = p.roundTrip, p.linkKiB
		m.Slowness = r.c.slowness
		switch {
		case i != r.c.odd:
		case r.c.oddity == slowApply:
			m.Slowness *= 2
		case r.c.oddity == slowDisk:
			disk = diskKind{fast: max(50*ms, disk.longest())}
		case r.c.oddity == farAway:
			m.RoundTrip += 40 * ms
		}
		m.Sync = disk.open(random.New(r.c.seed, fmt.Sprint("disk ", i)).Rand, r.Now)
	}
}

func (r *trial) startClient(i int, l load) {
	conn, request := r.byRole[l.member].Dial(), l.command.requests()
	var call func()
	call = func() {
		if r.Now < r.end {
			r.send(conn, request(), &r.records[i], call)
		}
	}
	for caller := range l.callers {
		r.After(time.Duration(caller%8)*3*ms, call) // real callers never move in perfect lockstep
	}
	if l.callers > 0 {
		return
	}
	draw := random.New(r.c.seed, fmt.Sprint("client ", i)).Rand
	interval := time.Duration(float64(l.burst) / (l.rate * r.variant.load) * float64(time.Second))
	for at := time.Duration(0); r.began+at+interval <= r.end; at += interval {
		r.After(at+time.Duration(draw.Int64N(int64(interval))), func() {
			for range l.burst {
				if l.impatient && draw.IntN(10) == 0 {
					r.abandon(conn, request())
				} else {
					r.send(conn, request(), &r.records[i], func() {})
				}
			}
		})
	}
}

func (r *trial) abandon(conn *Connection, request replica.Request) {
	ctx, cancel := context.WithCancel(context.Background())
	request.Client = ctx
	r.After(20*ms, cancel)
	r.send(conn, request, new(record), func() {})
}

func (r *trial) send(conn *Connection, request replica.Request, to *record, next func()) {
	sent := r.Now
	r.pending++
	to.failed++ // until it succeeds
	conn.Send(request, func(reply replica.Reply) {
		r.pending--
		if errorOf(reply) != nil {
			r.After(100*ms, next)
			return
		}
		to.failed--
		to.sent = append(to.sent, sent)
		to.took = append(to.took, r.Now-sent)
		next()
	})
}

// percentile returns a percentile of the latencies of the requests that were sent in [from, to).
func (r *record) percentile(percent int, from, to time.Duration) time.Duration {
	var took []time.Duration
	for i, sent := range r.sent {
		if from <= sent && sent < to {
			took = append(took, r.took[i])
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[(len(took)*percent+99)/100-1]
}

// throughput returns the first client's requests per second, after a quarter of a phase. A backlog that remains at a
// slow leader counts as time.
func (r *trial) throughput() float64 {
	sent := r.records[0].sent
	if r.c.oddity == slowApply && r.c.odd == 0 {
		leader, revision := r.byRole[0], r.byRole[1].Apply.State().Revision()
		r.Await(time.Hour, func() bool { return leader.Apply.State().Revision() >= revision })
		return float64(len(sent)) / (max(r.Now, leader.applying.free) - r.began).Seconds()
	}
	settled := r.began + r.phase/4
	early, _ := slices.BinarySearch(slices.Sorted(slices.Values(sent)), settled)
	return float64(len(sent)-early) / (r.end - settled).Seconds()
}

// sustained reports whether no request has failed, and no latency has kept growing during a phase.
func (r *trial) sustained() bool {
	for _, client := range r.records {
		for from := r.began; from < r.end; from += r.phase {
			early := client.percentile(50, from, from+r.phase/2)
			late := client.percentile(50, from+r.phase/2, from+r.phase)
			if client.failed > 0 || late > 2*early+50*ms {
				return false
			}
		}
	}
	return true
}
