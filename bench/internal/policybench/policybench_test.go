package policybench

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/internal/web/page"
	"github.com/holdfast-db/holdfast/member/batching"
	"github.com/holdfast-db/holdfast/server/batch"
)

// constant makes the same decision about every sync.
type constant struct {
	batch.Policy
	wait time.Duration
}

func (c constant) Sync(batch.Entries) batch.Decision { return batch.Decision{Wait: c.wait} }

func init() {
	batch.Register("wait", func(arg string) (batch.Policy, error) {
		wait, err := time.ParseDuration(arg)
		return constant{batch.Default(), wait}, err
	})
}

func run(t *testing.T, e *Experiment) ([]harness.Result, error) {
	t.Helper()
	e.Dir = t.TempDir()
	cases, err := e.Cases()
	if err != nil {
		t.Fatal(err)
	}
	results, err := (&harness.Plan{Cases: cases, Rounds: 1, Slice: time.Millisecond}).Run(t.Context())
	if left, _ := os.ReadDir(e.Dir); len(left) > 0 {
		t.Errorf("%v is left", left)
	}
	return results, err
}

// TestDelaysAddUp checks only lower bounds, which hold on a machine of any speed.
func TestDelaysAddUp(t *testing.T) {
	const ms = time.Millisecond
	e := &Experiment{Members: 3, Policies: []string{"group", "wait=40ms"}, Loads: []Load{{Proposers: 1}}, RTT: 20 * ms, SyncDelay: 10 * ms}
	results, err := run(t, e)
	if err != nil {
		t.Fatal(err)
	}
	for i, least := range []time.Duration{30 * ms, 70 * ms} {
		if p50 := results[i].Percentile(50); p50 < least {
			t.Errorf("%s: p50 %v, want at least %v", e.Policies[i], p50, least)
		}
	}
	if v := e.Judge(harness.Machine{}, results); len(v.Comparisons) != 1 || !strings.Contains(v.String(), "throughput inconclusive") {
		t.Errorf("one round gave the verdict %v", v)
	}
	if curves := e.Plots(results)[0].(*page.Lines).Series; len(curves) != 2 || curves[1].Points[0].Y != float64(results[1].Percentile(50)) {
		t.Errorf("curves: %v", curves)
	}
}

// TestDiskProfileLimitsThroughput holds on a machine of any speed: after the first 50 ms, a disk admits 20 syncs per second.
func TestDiskProfileLimitsThroughput(t *testing.T) {
	profile, err := diskmodel.Parse("aws-gp2; iops 20 burst 3000 for 30m")
	if err != nil {
		t.Fatal(err)
	}
	e := &Experiment{Members: 3, Policies: []string{"always"}, Loads: []Load{{Proposers: 5}}, Disk: profile}
	began := time.Now()
	results, err := run(t, e)
	if took := time.Since(began); err != nil || took < 450*time.Millisecond {
		t.Fatalf("ten commands, with the warm-up, took %v (%v)", took, err)
	}
	if text := e.Judge(harness.Machine{FileSystem: "tmpfs"}, results).String(); !strings.Contains(text, "without burst credits") || strings.Contains(text, "tmpfs") {
		t.Errorf("verdict: %s", text)
	}
}

// TestProposersShareConnections requires a response for each of more proposers than there are connections.
func TestProposersShareConnections(t *testing.T) {
	results, err := run(t, &Experiment{Members: 1, Policies: []string{"group"}, Loads: []Load{{Proposers: 3 * connectionsMax}}})
	if err != nil || results[0].Failed > 0 || results[0].Latency.TotalCount() < 3*connectionsMax {
		t.Errorf("%d of %d commands failed (%v)", results[0].Failed, results[0].Sent, err)
	}
}

func TestInvalidDecisionEndsRun(t *testing.T) {
	_, err := run(t, &Experiment{Members: 1, Policies: []string{"wait=1h"}, Loads: []Load{{Rate: 10}}})
	if err == nil || !strings.Contains(err.Error(), "Sync returned Wait 1h") {
		t.Errorf("error: %v", err)
	}
}

// TestIdleMarksAreCounted: each command that is followed by silence costs two syncs.
func TestIdleMarksAreCounted(t *testing.T) {
	c, err := start(t.Context(), &Experiment{Dir: t.TempDir(), Members: 1}, batching.Choice{}, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	m := c.members[0]
	marks := m.marks.Load()
	for deadline := time.Now().Add(time.Minute); m.marks.Load() < marks+3; time.Sleep(4 * tick) {
		if err := c.commit(); err != nil || time.Now().After(deadline) {
			t.Fatalf("%d marks: %v", m.marks.Load()-marks, err)
		}
	}
}

// TestFailedCommandsAreShown: a policy that loses commands is not compared by the latency of the others.
func TestFailedCommandsAreShown(t *testing.T) {
	e := &Experiment{Policies: []string{"group", "always", "each"}, Loads: []Load{{Proposers: 1}}, SyncDelay: time.Millisecond}
	var results []harness.Result
	for _, failed := range []int64{0, 9, 10} {
		r, h := harness.NewResult(&harness.Case{}), harness.NewHistogram()
		if failed < 10 {
			harness.Record(h, time.Millisecond)
		}
		r.AddRequests(10, failed)
		r.AddRound(h, 1, harness.Metric{}, harness.Metric{})
		results = append(results, r)
	}
	v, note := e.Judge(harness.Machine{}, results), e.Plots(results)[0].(*page.Lines).Series[1].Points[0].Note
	if text := v.String(); len(v.Comparisons) > 0 || !strings.Contains(text, "(90% failed)") || !strings.Contains(text, "no command succeeded") || note != "90% failed" {
		t.Errorf("note %q, verdict:\n%s", note, text)
	}
}

// TestThroughputOfSustainedRate uses slices that end between two arrivals.
func TestThroughputOfSustainedRate(t *testing.T) {
	for slice, sent := range map[time.Duration]int64{100 * time.Millisecond: 1, 1100 * time.Millisecond: 3} {
		o := &load.Outcome{Latency: harness.NewHistogram(), Sent: sent, Took: slice}
		if err := o.Latency.RecordValues(int64(time.Millisecond), sent); err != nil {
			t.Fatal(err)
		}
		if got := (Load{Rate: 2}).Throughput(o, slice); got != 2 {
			t.Errorf("slice %v: %v commands/s, want 2", slice, got)
		}
	}
}
