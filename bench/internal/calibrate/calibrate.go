// Package calibrate runs the same policies, disks, delays and loads in the simulator, in package policybench and on real
// server processes, and compares the throughput and the p50 latency.
package calibrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
)

const members = 3

// Run is one calibration.
type Run struct {
	Binary     string // of the server; it must know the policies
	Dir        string // for the members' files
	Policies   []string
	Conditions []Condition
	Rounds     int
	Slice      time.Duration // of each round; 0: as the condition requires
	Parallel   int           // rows that run at once; 0: as the condition allows
	Progress   func(rowsDone int, c Condition)
}

// Do returns a row for each condition and policy.
func (r *Run) Do(ctx context.Context) (rows []Row, err error) {
	for _, c := range r.Conditions {
		for policies := range slices.Chunk(r.Policies, cmp.Or(r.Parallel, c.parallel())) {
			r.Progress(len(rows), c)
			more, err := r.measure(ctx, c, policies)
			if err != nil {
				return nil, err
			}
			rows = append(rows, more...)
		}
	}
	return rows, nil
}

// measure runs several policies at once. The real measurements mostly sleep, so they can share the machine. Starting
// servers and simulating keep the cores busy, so these phases don't overlap with the real measurements.
func (r *Run) measure(ctx context.Context, c Condition, policies []string) (rows []Row, err error) {
	var list []*measurement
	for _, policy := range policies {
		list = append(list, &measurement{run: r, policy: policy, condition: c, slice: cmp.Or(r.Slice, c.slice())})
	}
	defer func() { err = errors.Join(err, concurrently(ctx, list, (*measurement).stop)) }()
	for _, p := range []phase{(*measurement).start, (*measurement).runReal, (*measurement).simulate} {
		if err := concurrently(ctx, list, p); err != nil {
			return nil, err
		}
	}
	for _, m := range list {
		row := newRow(m.server, m.simulator, m.benchmark)
		row.Policy, row.Condition, row.Jitter = m.policy, c.Name, m.jitter
		rows = append(rows, row)
	}
	return rows, nil
}

type phase func(*measurement, context.Context) error

// concurrently runs a phase of all measurements, and returns the first error.
func concurrently(ctx context.Context, list []*measurement, p phase) error {
	errs := make([]error, len(list))
	var running sync.WaitGroup
	for i, m := range list {
		running.Go(func() {
			if err := p(m, ctx); err != nil {
				errs[i] = fmt.Errorf("policy %s: %w", m.policy, err)
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}

// measurement collects the rounds of one row.
type measurement struct {
	run       *Run
	policy    string
	condition Condition
	slice     time.Duration
	servers   *servers

	server, simulator, benchmark []Figures
	jitter                       time.Duration
}

func (m *measurement) start(ctx context.Context) (err error) {
	m.servers, err = startServers(ctx, m.run.Binary, m.run.Dir, m.policy, m.condition)
	return err
}

func (m *measurement) stop(context.Context) error {
	if m.servers == nil {
		return nil
	}
	return m.servers.close()
}

// runReal measures the servers and the benchmark side by side.
func (m *measurement) runReal(ctx context.Context) error {
	stopTimers := measureJitter()
	defer func() { m.jitter = stopTimers() }()
	for round := range m.run.Rounds {
		benchmarked := make(chan error, 1)
		go func() { benchmarked <- m.runBenchmark(ctx, round) }()
		f, err := m.servers.measure(ctx, round, m.slice)
		if err := errors.Join(err, <-benchmarked); err != nil {
			return err
		}
		m.server = append(m.server, f)
	}
	return nil
}

// runBenchmark adds one round of "holdfast bench replication".
func (m *measurement) runBenchmark(ctx context.Context, round int) error {
	c := m.condition
	c.Load.Seed = uint64(round)
	e := c.experiment()
	e.Dir, e.Policies = m.run.Dir, []string{m.policy}
	cases, err := e.Cases()
	if err != nil {
		return err
	}
	results, err := (&harness.Plan{Cases: cases, Rounds: 1, Slice: m.slice}).Run(ctx)
	if err != nil {
		return err
	}
	r := &results[0]
	m.benchmark = append(m.benchmark, Figures{r.PerSecond(), r.Percentile(50), r.FailedShare(), r.Sent})
	return nil
}

// simulate runs one seed for each round.
func (m *measurement) simulate(ctx context.Context) error {
	for round := range uint64(m.run.Rounds) {
		f, err := simulate(m.policy, m.condition, round+1, m.jitter, m.slice)
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		m.simulator = append(m.simulator, f)
	}
	return nil
}
