package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/rivals"
)

// appended measures how long a WAL library takes to make a batch of records durable.
func appended(records int) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		r, err := s.library(ctx, "wal", records, time.Second)
		if err != nil {
			return nil, err
		}
		return sample{p50: float64(r.Percentile(50))}, nil
	}
}

// proposed measures how many commands three replicas commit. The CPU time includes the proposers'.
func proposed(proposers int) measure {
	return func(ctx context.Context, s *subject) (sample, error) {
		r, err := s.library(ctx, "replication", proposers, 2*time.Second)
		if err != nil {
			return nil, err
		}
		got := sample{commands: r.PerSecond()}
		for _, m := range r.Metrics() {
			if m.Unit == "cpu-µs/op" {
				got[cpuPerCommand] = m.Value * float64(time.Microsecond)
			}
		}
		return got, nil
	}
}

// library measures one setting of the subject's library once, in a separate process.
func (s *subject) library(ctx context.Context, what string, number int, slice time.Duration) (*harness.Result, error) {
	program, err := s.runner.rivals()
	if err != nil {
		return nil, err
	}
	order := rivals.Order{What: what, Dir: s.runner.dir, Which: rivals.One(s.program, number), Rounds: 1, Slice: s.shortened(slice)}
	results, err := order.Run(ctx, program, os.Stderr, func(harness.Progress) {})
	switch {
	case err != nil:
		return nil, err
	case len(results) != 1 || len(results[0].Rounds) != 1:
		return nil, errors.New("nothing was measured")
	}
	return &results[0], nil
}

var reportedRatio = regexp.MustCompile(`([0-9.e-]+) ratio`)

// snapshotSize runs member/state's own benchmark, which reports the file's size relative to its keys and values.
func snapshotSize(ctx context.Context, s *subject) (sample, error) {
	cmd := exec.CommandContext(ctx, "go", "test", "-run=^$", "-bench=^BenchmarkSnapshot$/^keys=1000000$/^write$", "-benchtime=1x", "./member/state")
	cmd.Dir = s.runner.root
	out, err := cmd.CombinedOutput()
	found := reportedRatio.FindSubmatch(out)
	if err != nil || found == nil {
		return nil, fmt.Errorf("%v: %v\n%s", cmd, err, out)
	}
	size, err := strconv.ParseFloat(string(found[1]), 64)
	return sample{sizeRatio: size}, err
}
