package sim

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// meter measures a scenario. It only observes: it draws no random number and schedules no
// event, so it leaves the trace hash unchanged. A world has a meter only until the scenario's
// last line, and the methods that the world calls accept nil.
type meter struct {
	w       *World
	totals  totals
	sent    []sentRequest // includes all that have not ended
	ended   []endedRequest
	windows []*openWindow // the first is the whole run
	// leaderlessSince is when the last leader was lost, µs; -1 while there is a leader.
	leaderlessSince int64
	loads           []*load // all that have started
	prober          *prober // nil: the run has no probes
}

// totals are the counts since the start of the run.
type totals struct {
	elections, leaders, messages, messageBytes, syncs, timeLimits int64
	leaderless                                                    int64 // µs
}

// sentRequest is a client's request, which may have ended since.
type sentRequest struct {
	*op
	load *load // nil: it is not from a "load" line
}

// endedRequest is a client's request that was acknowledged, was refused or timed out.
type endedRequest struct {
	at, latency int64 // µs
	ok          bool
	load        *load // nil: it is not from a "load" line
}

// openWindow is the state of the meter at a window's start.
type openWindow struct {
	name   string
	from   int64
	totals totals
	ended  int
	final  *Window // set at the window's end
}

// startMeter starts the measurements, with the scenario's probes and its first loads.
func (w *World) startMeter(s *Scenario) {
	if w.meter != nil {
		return // the steps after a branch continue the run
	}
	m := &meter{w: w, leaderlessSince: -1}
	w.meter = m
	m.noteRoles()
	m.open(WholeRun)
	m.prober = startProber(w, s.experiment.probes(&w.plan))
	for _, l := range s.experiment.loads {
		l.run(w, &l.statement)
	}
}

// stopMeter ends the open windows, the loads and the probes, and stores the result.
func (w *World) stopMeter() {
	m := w.meter
	if m == nil {
		return
	}
	m.stopLoads()
	w.metrics = &Metrics{Probes: m.prober.stop()}
	for _, o := range m.windows {
		w.metrics.Windows = append(w.metrics.Windows, *m.read(o))
	}
	for _, e := range m.ended {
		if e.ok {
			w.metrics.Responses = append(w.metrics.Responses, Response{duration(e.at), duration(e.latency)})
		}
	}
	w.meter = nil
}

func (m *meter) noteMessage(frame []byte) {
	if m != nil {
		m.totals.messages++
		m.totals.messageBytes += int64(len(frame))
	}
}

func (m *meter) noteSync() {
	if m != nil {
		m.totals.syncs++
	}
}

// noteRoles is called after a member's role may have changed.
func (m *meter) noteRoles() {
	if m == nil {
		return
	}
	switch led := m.w.leader() != nil; {
	case led && m.leaderlessSince >= 0:
		m.totals.leaderless += m.w.now - m.leaderlessSince
		m.leaderlessSince = -1
	case !led && m.leaderlessSince < 0:
		m.leaderlessSince = m.w.now
	}
}

func (m *meter) noteSent(c *client, o *op) {
	if _, probe := c.role.(*prober); m != nil && !probe {
		l, _ := c.role.(*load)
		m.sent = append(m.sent, sentRequest{o, l})
	}
}

func (m *meter) noteEnded(c *client, o *op) {
	if _, probe := c.role.(*prober); m != nil && !probe {
		l, _ := c.role.(*load)
		m.ended = append(m.ended, endedRequest{at: o.ret, latency: o.ret - o.call, ok: o.answer == AnswerOK, load: l})
	}
}

// now returns the totals up to this moment.
func (m *meter) now() totals {
	t := m.totals
	t.elections, t.leaders = m.w.count["raft "+raft.EventBecameCandidate.String()], m.w.count[CountLeaderChanges]
	if m.leaderlessSince >= 0 {
		t.leaderless += m.w.now - m.leaderlessSince
	}
	return t
}

func (m *meter) open(name string) {
	m.windows = append(m.windows, &openWindow{name: name, from: m.w.now, totals: m.now(), ended: len(m.ended)})
}

// window finds the window that a line names. Its "measure" line is above, but a branch may have
// skipped that line; then the scenario fails, and the result is nil.
func (m *meter) window(s *statement, name string) *openWindow {
	if i := slices.IndexFunc(m.windows, func(o *openWindow) bool { return o.name == name }); i >= 0 {
		return m.windows[i]
	}
	m.w.scenarioFails(s, "the window %s has not begun in this run; move its measure line", name)
	return nil
}

// read returns the measurements of a window: up to this moment, if it has not ended.
func (m *meter) read(o *openWindow) *Window {
	if o.final != nil {
		return o.final
	}
	m.sent = slices.DeleteFunc(m.sent, func(r sentRequest) bool { return r.answer != AnswerPending })
	from, to, ended := o.totals, m.now(), m.ended[o.ended:]
	w := &Window{
		Name: o.name, From: duration(o.from), To: duration(m.w.now),
		Traffic:    m.traffic(ended, nil),
		Leaderless: duration(to.leaderless - from.leaderless),
		Elections:  to.elections - from.elections, Leaders: to.leaders - from.leaders,
		Messages: to.messages - from.messages, MessageBytes: to.messageBytes - from.messageBytes,
		Syncs: to.syncs - from.syncs, TimeLimits: to.timeLimits - from.timeLimits,
	}
	for _, l := range m.loads {
		if t := m.traffic(ended, l); t != (Traffic{}) {
			w.Loads = append(w.Loads, LoadTraffic{l.name, t})
		}
	}
	m.prober.read(w, o.from)
	return w
}

// traffic summarizes the requests of one load, or all requests if only is nil, for a window that ends now.
func (m *meter) traffic(ended []endedRequest, only *load) Traffic {
	t := trafficOf(ended, only)
	for _, r := range m.sent {
		if only == nil || r.load == only {
			t.Unanswered++
		}
	}
	return t
}

// trafficOf is traffic without the unanswered requests.
func trafficOf(ended []endedRequest, only *load) (t Traffic) {
	var latencies []int64
	var sum int64
	for _, e := range ended {
		switch {
		case only != nil && e.load != only:
		case e.ok:
			latencies, sum = append(latencies, e.latency), sum+e.latency
		default:
			t.Failed++
		}
	}
	if t.Acknowledged = int64(len(latencies)); t.Acknowledged == 0 {
		return t
	}
	slices.Sort(latencies)
	rank := func(percent int64) int64 { return latencies[(t.Acknowledged*percent+99)/100-1] }
	t.Mean = duration(sum / t.Acknowledged)
	t.P50, t.P90, t.P99, t.Max = duration(rank(50)), duration(rank(90)), duration(rank(99)), duration(rank(100))
	return t
}
