// Package calibrate runs the same policies, delays and loads in the simulator, in package policybench and on real
// server processes, and compares the throughput and the p50 latency.
package calibrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/policybench"
)

const members = 3

// Figures are one driver's result.
type Figures struct {
	PerSecond float64       `json:"per_second"`
	P50       time.Duration `json:"p50_ns"`
	// Failed is the share of the puts that failed or got no response, from 0 to 1.
	Failed float64 `json:"failed_share"`
}

// Row is one policy under one condition.
type Row struct {
	Policy    string  `json:"policy"`
	Condition string  `json:"condition"`
	Server    Figures `json:"server"`
	Simulator Figures `json:"simulator"`
	Benchmark Figures `json:"benchmark"`
	// Jitter is how late this machine's timers were during the real measurement, on average. The
	// simulator gets this value.
	Jitter time.Duration `json:"jitter_ns"`
}

// Run is one calibration.
type Run struct {
	Binary     string // of the server; it must know the policies
	Dir        string // for the members' files
	Policies   []string
	Conditions []Condition
	Slice      time.Duration // of each measurement
	Progress   func(policy string, c Condition)
}

// Do returns a row for each policy and condition.
func (r *Run) Do(ctx context.Context) (rows []Row, err error) {
	for _, policy := range r.Policies {
		more, err := r.policy(ctx, policy)
		if err != nil {
			return nil, fmt.Errorf("policy %s: %w", policy, err)
		}
		rows = append(rows, more...)
	}
	return rows, nil
}

func (r *Run) policy(ctx context.Context, policy string) (rows []Row, err error) {
	s, err := startServers(ctx, r.Binary, r.Dir, policy)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	for _, c := range r.Conditions {
		r.Progress(policy, c)
		row := Row{Policy: policy, Condition: c.Name}
		// The two real measurements mostly sleep, so they can share the machine.
		benchmarked := make(chan error, 1)
		go func() {
			var err error
			row.Benchmark, err = r.benchmark(ctx, policy, c)
			benchmarked <- err
		}()
		stopTimers := measureJitter()
		row.Server, err = s.measure(ctx, c, r.Slice)
		row.Jitter = stopTimers()
		if err := errors.Join(err, <-benchmarked); err != nil {
			return nil, err
		}
		if row.Simulator, err = Simulate(policy, c, row.Jitter, r.Slice); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (r *Run) benchmark(ctx context.Context, policy string, c Condition) (Figures, error) {
	e := policybench.Experiment{Dir: r.Dir, Members: members, Policies: []string{policy}, Loads: []policybench.Load{c.Load}, RTT: c.RTT, SyncDelay: c.Sync}
	cases, err := e.Cases()
	if err != nil {
		return Figures{}, err
	}
	results, err := (&harness.Plan{Cases: cases, Rounds: 1, Slice: r.Slice}).Run(ctx)
	if err != nil {
		return Figures{}, err
	}
	return Figures{results[0].PerSecond(), results[0].Percentile(50), results[0].FailedShare()}, nil
}
