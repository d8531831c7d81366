package sim

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/measure"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// Measure is [Run], and also measures the outages of a scenario that has no probes.
//
// Probes are real requests, which change a run. Measure therefore takes the verdict, the trace
// and all other figures from the unchanged run, and only the outages from a second run of the
// same seed with probes. The probes are puts, or linearizable reads if the scenario's
// expectations don't hold with extra writes. If they hold with neither, Probes.Missing says so.
func Measure(o Options) Result { return measureWith(Run, o) }

func measureWith(run func(Options) Result, o Options) Result {
	r := run(o)
	m := r.Metrics
	switch {
	case m == nil || m.Probes.Operation != "":
	case o.Scenario.experiment.probe.off:
		m.Probes.Missing = `the scenario has the line "probe off"`
	case r.Failure != nil && r.Failure.Check != scenarioCheck:
		m.Probes.Missing = "the run failed"
	case len(o.Do) > 0 || len(o.Scenario.inserted) > 0:
		m.Probes.Missing = `probes would change the event numbers that "at event" refers to`
	default:
		m.probeSeparately(run, o)
	}
	return r
}

// probesMax bounds the probes per member in a second run, by stretching their interval.
const probesMax = 2000

func (m *Metrics) probeSeparately(run func(Options) Result, o Options) {
	o.Trace, o.Record, o.Film, o.GoOn, o.Porcupine = nil, false, false, false, false
	plan, s := planOf(o), *o.Scenario
	every := max(plan.probeInterval(), m.Windows[0].To.Milliseconds()/probesMax*millisecond)
	// Claims, and expectations on figures, are about the first run.
	s.statements = slices.Clone(s.statements)
	for i := range s.statements {
		switch s.statements[i].do.(type) {
		case *figureExpectation, *claim:
			s.statements[i].do = &waitStep{}
		}
	}
	s.experiment.closingOff, o.Scenario = true, &s
	for _, operation := range []string{"put", "get"} {
		s.experiment.probe = probeSpec{operation: operation, every: every}
		r := run(o)
		switch {
		case r.Failure == nil:
			m.adoptOutages(r.Metrics)
			return
		case r.Failure.Check != scenarioCheck:
			m.Probes.Missing = fmt.Sprintf("with the lines \"probe %s every %s\" and \"closing off\", the run fails: %v", operation, syntax.FormatDuration(every), r.Failure)
			return
		}
		m.Probes.Missing = fmt.Sprintf("line %d fails in a run with probes", r.failedLine)
	}
}

func (m *Metrics) adoptOutages(probed *Metrics) {
	m.Probes = probed.Probes
	m.Probes.Separate = true
	for i := range m.Windows {
		if w, from := &m.Windows[i], probed.Window(m.Windows[i].Name); from != nil {
			w.Probed, w.ProbedFor, w.Outages, w.Members = true, from.ProbedFor, from.Outages, from.Members
		}
	}
}

// probeSpec is a scenario's "probe" line. Zero durations stand for the defaults.
type probeSpec struct {
	off        bool
	operation  string // "": no probes
	every, gap int64  // µs
}

// gapProbes is the default gap, in intervals.
const gapProbes = 5

// probeInterval is the default interval. Even with a sync for each probe, the probes then keep a
// disk busy for at most a quarter of the time.
func (p *Plan) probeInterval() int64 {
	return max(20*millisecond, 4*int64(p.Nodes)*p.Disk.SyncMean)
}

// probes returns the probes of the run itself, with the defaults filled in.
func (e *experiment) probes(p *Plan) probeSpec {
	spec := e.probe
	if e.expectsOutages {
		spec.operation = cmp.Or(spec.operation, "put")
	}
	spec.every = cmp.Or(spec.every, p.probeInterval())
	spec.gap = cmp.Or(spec.gap, gapProbes*spec.every)
	return spec
}

// prober sends the probes.
type prober struct {
	probeSpec
	w       *World
	stopped bool
	found   *measure.Probes
}

func startProber(w *World, spec probeSpec) *prober {
	if spec.operation == "" {
		return nil
	}
	p := &prober{probeSpec: spec, w: w, found: measure.NewProbes(w.now, spec.operation, spec.every, spec.gap)}
	w.meter.Probes = p.found
	p.round()
	return p
}

// probeKey sorts after the keys of the background clients.
const probeKey = "~probe"

// round probes each member of the committed configuration.
func (p *prober) round() {
	w := p.w
	if p.stopped {
		return
	}
	for _, n := range w.nodes {
		_, listed := w.oracle.config.Find(n.id)
		p.found.NoteMember(w.now, int(n.id), listed)
		if listed {
			p.send(n.id)
		}
	}
	w.at(p.every, eventClient, 0, p.round)
}

func (p *prober) send(to raft.NodeID) {
	c := p.w.experimentClient(p)
	c.node = to
	if p.operation == "get" {
		c.send(&op{kind: opGet, query: &mvcc.RangeRequest{Key: []byte(probeKey)}})
		return
	}
	c.send(&op{kind: opPut, body: &mvcc.PutRequest{Key: []byte(probeKey), Value: c.paddedValue(0)}})
}

// next records a completed probe.
func (p *prober) next(_ *client, o *op) {
	if o.answer == AnswerOK && !p.stopped {
		p.found.NoteAcknowledged(p.w.now, int(o.node.id))
	}
}
