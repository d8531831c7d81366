package replbench

import (
	"errors"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/wal"
)

// Verdict reports the gain or cost of each setting.
type Verdict struct {
	harness.Findings
	Ratios []Ratio `json:"ratios,omitempty"`
}

// Judge needs the results of Quick at least.
func Judge(m harness.Machine, results []harness.Result) (*Verdict, error) {
	one := find(results, ours, usual)
	if one == nil {
		return nil, errors.New("the baseline setting was not measured")
	}
	v := &Verdict{Findings: harness.NewFindings(m.Pointless(one.Percentile(50)))}
	v.Say("Baseline with %d proposers: %.0f commands per second, p50 latency %s.", usual.proposers, one.PerSecond(), harness.Short(one.Percentile(50)))
	for _, c := range []struct {
		change func(*setting)
		what   string
	}{
		{func(s *setting) { s.proposers = 1 }, "With one proposer"},
		{func(s *setting) { s.proposers = 1024 }, "With 1024 proposers"},
		{func(s *setting) { s.sync = wal.Policy{Mode: wal.SyncAlways} }, "With one sync per command (always)"},
		{func(s *setting) { s.sync = policies[2] }, "With a delay before each sync (" + policies[2].String() + ")"},
		{func(s *setting) { s.sync = wal.Policy{Mode: wal.SyncNone} }, "Without syncs (none; a power failure may lose commands)"},
		{func(s *setting) { s.pipeline = false }, "Without pipelining"},
		{func(s *setting) { s.batch = atOnce }, "Without gathering (at-once)"},
		{func(s *setting) { s.batch = each }, "With one entry per command (each)"},
		{func(s *setting) { s.batch = adaptive }, "With one entry in flight (adaptive)"},
		{func(s *setting) { s.batch = byBytes }, "With one entry in flight until 16 KiB are pending (16k)"},
		{func(s *setting) { s.alone = true }, "With a leader that syncs before it replicates"},
		{func(s *setting) { s.network = "memory" }, "Without a network"},
		{func(s *setting) { s.members = 5 }, "With five members"},
	} {
		s := usual
		c.change(&s)
		if r := find(results, ours, s); r != nil {
			v.Say("%s: %s; p50 latency %s.", c.what, v.Compare(r, one).Throughput.Of("throughput"), harness.Short(r.Percentile(50)))
		}
	}
	v.compare(results)
	return v, nil
}

func find(results []harness.Result, name string, s setting) *harness.Result {
	return harness.Find(results, s.params(name))
}

// String returns the verdict as text, one finding per line.
func (v *Verdict) String() string {
	return v.Under("Effect of each setting:")
}
