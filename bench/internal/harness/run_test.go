package harness

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// counter is a worker that has room for a number of steps.
type counter struct {
	left   int
	err    error // of the step after them, ErrFull by default
	closed *int
}

func (c *counter) Step() error {
	if c.left == 0 {
		if c.err != nil {
			return c.err
		}
		return ErrFull
	}
	c.left--
	time.Sleep(time.Millisecond)
	return nil
}

func (c *counter) Close() error { *c.closed++; return nil }

func planOf(rounds int, open ...func(int) (Worker, error)) *Plan {
	p := &Plan{Rounds: rounds, Slice: time.Minute}
	for i, o := range open {
		p.Cases = append(p.Cases, Case{Params: []Param{{"case", fmt.Sprint(i)}}, Workers: 2, Records: 8, Open: o})
	}
	return p
}

// TestRun uses virtual time, in which both workers advance at the same pace.
func TestRun(t *testing.T) { synctest.Test(t, testRun) }

func testRun(t *testing.T) {
	closed := 0
	steps := func(n int, err error) func(int) (Worker, error) {
		return func(worker int) (Worker, error) { return &counter{n + 1000*worker, err, &closed}, nil }
	}
	missing := func(int) (Worker, error) { return nil, fmt.Errorf("no such call: %w", errors.ErrUnsupported) }
	p := planOf(3, steps(5, nil), missing, steps(0, fmt.Errorf("refused: %w", errors.ErrUnsupported)))
	p.Virtual = true
	var seen []string
	p.Progress = func(at Progress) { seen = append(seen, fmt.Sprint(at.Round, at.Case.Name())) }
	results, err := p.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(seen[:4], " "); got != "1case=0 1case=1 1case=2 2case=0" {
		t.Errorf("the rounds aren't interleaved: %s", got)
	}
	r := &results[0]
	// The first worker has 5 steps a round, and the second ends with it.
	if n := r.Latency.TotalCount(); len(r.Rounds) != 3 || n < 30 || n > 33 {
		t.Errorf("%d steps in %d rounds", n, len(r.Rounds))
	}
	if r.Percentile(50) < time.Millisecond || r.Percentile(100) < r.Percentile(50) || r.PerSecond() <= 0 || r.PerSecond() > 2000 {
		t.Errorf("p50 %v, max %v, %f a second", r.Percentile(50), r.Percentile(100), r.PerSecond())
	}
	for _, skipped := range results[1:] {
		if skipped.Skipped == nil || len(skipped.Rounds) > 0 {
			t.Errorf("%s wasn't left out", skipped.Case.Name())
		}
	}
	if closed != 2*3+2 {
		t.Errorf("%d workers were closed", closed)
	}
}

func TestRunEnds(t *testing.T) {
	closed, broken := 0, errors.New("broken")
	p := planOf(3, func(int) (Worker, error) { return &counter{2, broken, &closed}, nil })
	if _, err := p.Run(t.Context()); !errors.Is(err, broken) || closed != 2 {
		t.Errorf("%v, %d closed", err, closed)
	}
	ctx, cancel := context.WithCancel(t.Context())
	p = planOf(3, func(int) (Worker, error) { return &counter{1 << 30, nil, &closed}, nil })
	time.AfterFunc(10*time.Millisecond, cancel)
	if _, err := p.Run(ctx); !errors.Is(err, context.Canceled) || closed != 4 {
		t.Errorf("after an interruption: %v, %d closed", err, closed)
	}
}

// TestClientNamesNoDisk: a machine that only sends requests says nothing of disks, for the servers' are others.
func TestClientNamesNoDisk(t *testing.T) {
	if text := DescribeClient("build").String(); !strings.HasPrefix(text, "client ") || strings.Contains(text, "disk") {
		t.Errorf("%q", text)
	}
	if text := Describe(t.TempDir(), "build").String(); !strings.Contains(text, "\ndisk ") {
		t.Errorf("%q", text)
	}
}
