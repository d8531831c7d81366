package walbench

import (
	"errors"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/wal"
)

// Verdict reports the gain and cost of each sync policy, and compares the WAL with other logs.
type Verdict struct {
	harness.Findings
	// GroupGain is the throughput with one sync per 64 records, divided by the throughput with one sync per record.
	GroupGain float64 `json:"group_gain"`
	Ratios    []Ratio `json:"ratios,omitempty"`
}

// Judge needs the results of Quick at least.
func Judge(m harness.Machine, results []harness.Result) (*Verdict, error) {
	one := find(results, ours, usual)
	if one == nil {
		return nil, errors.New("the default policy was not measured")
	}
	v := &Verdict{Findings: harness.NewFindings(m.Pointless(one.Percentile(50)))}
	v.policies(one, results)
	v.compare(results)
	return v, nil
}

// policies compares each with the usual one.
func (v *Verdict) policies(one *harness.Result, results []harness.Result) {
	with := func(change func(*setting)) *harness.Result {
		s := usual
		change(&s)
		return find(results, ours, s)
	}
	v.Say("With group commit (group), a batch of 64 records takes %s.", short(one))
	for _, c := range []struct {
		change func(*setting)
		what   string
	}{
		{func(s *setting) { s.policy = wal.Policy{Mode: wal.SyncAlways} }, "With one sync per record (always)"},
		{func(s *setting) { s.policy = policies[2] }, "With a wait before each sync (" + policies[2].String() + ")"},
		{func(s *setting) { s.policy = wal.Policy{Mode: wal.SyncNone} }, "Without syncs (none; a power failure loses acknowledged writes)"},
		{func(s *setting) { s.fresh = true }, "With new instead of recycled segments"},
	} {
		if r := with(c.change); r != nil {
			v.Say("%s: %s; %s.", c.what, short(r), v.Compare(r, one).P50.Of("p50 latency"))
		}
	}
	if r := with(func(s *setting) { s.policy = wal.Policy{Mode: wal.SyncAlways} }); r != nil {
		v.GroupGain = one.PerSecond() / r.PerSecond()
	}
}

func short(r *harness.Result) string { return harness.Short(time.Duration(r.Percentile(50))) }

func find(results []harness.Result, log string, s setting) *harness.Result {
	return harness.Find(results, s.params(log))
}

// String returns the verdict as text, one finding per line. All times are medians.
func (v *Verdict) String() string { return v.Under("Median latency by sync policy:") }
