package policybench

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
	"github.com/holdfast-db/holdfast/internal/web/page"
)

// Verdict compares each policy with the first, under each load.
type Verdict struct{ harness.Findings }

// sustained is the share of an arrival rate that a policy must complete.
const sustained = 0.8

// Judge takes the results of e.Cases, in their order.
func (e *Experiment) Judge(m harness.Machine, results []harness.Result) *Verdict {
	problem := ""
	if e.Sync() == 0 {
		problem = m.Pointless(results[0].Percentile(50))
	}
	v := &Verdict{harness.NewFindings(problem)}
	for i, l := range e.Loads {
		row := results[i*len(e.Policies):][:len(e.Policies)]
		for j, name := range e.Policies {
			v.Say("%v, %s: %s.", l, name, v.describe(l, &row[j], &row[0]))
		}
	}
	if slices.ContainsFunc(results, func(r harness.Result) bool { return len(r.Rounds) > 0 && r.Metrics()[marksMetric].Value >= 0.1 }) {
		v.Say("syncs/op counts the leader's WAL syncs, including marks/op: within 20 ms of becoming idle, a WAL syncs a mark, which proves that its last batch was durable.")
	}
	if e.Disk != nil {
		v.describeDisk(e.Disk)
	}
	return v
}

func (v *Verdict) describeDisk(p *diskmodel.Profile) {
	v.Say("A model replaced the real disk's syncs: %v.", p)
	switch {
	case p.Bursts() && p.Credits == 0:
		v.Say(`Each round began without burst credits, so these results don't depend on credits. To measure a burst, add "credits 100%%" to the profile.`)
	case p.Bursts():
		v.Say(`Each round began with burst credits, so these results hold only while credits last. For sustained results, set "credits 0%%" in the profile.`)
	}
}

func (v *Verdict) describe(l Load, r, baseline *harness.Result) string {
	if len(r.Rounds) == 0 {
		return "no command succeeded"
	}
	p50 := page.WithFailed(harness.Short(r.Percentile(50)), r.FailedShare())
	text := fmt.Sprintf("%.0f commands/s, p50 %s, %.2g syncs per command", r.PerSecond(), p50, r.Metrics()[syncsMetric].Value)
	if l.Rate > 0 && (r.PerSecond() < sustained*float64(l.Rate) || r.Failed > 0) {
		text += "; the rate is not sustained, so latency depends on --slice"
	}
	if r == baseline {
		return text
	}
	if r.Failed+baseline.Failed > 0 {
		return text + "; not comparable with the first policy, because commands failed"
	}
	c := v.Compare(r, baseline)
	if l.Rate == 0 {
		text += "; " + c.Throughput.Of("throughput")
	}
	return text + "; " + c.P50.Of("p50 latency")
}

func (v *Verdict) String() string {
	return v.Under("Each policy against the first, under the same load:")
}

// Plots returns latency against throughput, with a curve for each policy and a point for each load.
func (e *Experiment) Plots(results []harness.Result) (plots []page.Part) {
	x := page.Counts("commands completed per second, logarithmic")
	x.Log = true
	disk := fmt.Sprintf("Added sync delay: %v", e.SyncDelay)
	if e.Disk != nil {
		disk = "The disks are a model"
	}
	note := fmt.Sprintf("Members: %d. Round-trip time: %v. %s.", e.Members, e.RTT, disk)
	for _, percentile := range []float64{50, 99} {
		plot := &page.Lines{Title: fmt.Sprintf("p%v latency against throughput", percentile), Note: note, X: x, Y: page.Durations("logarithmic")}
		for j, name := range e.Policies {
			curve := page.Series{Name: name}
			for i := range e.Loads {
				r := &results[i*len(e.Policies)+j]
				curve.Points = append(curve.Points, page.Point{X: r.PerSecond(), Y: float64(r.Percentile(percentile)), Note: page.Failed(r.FailedShare())})
			}
			plot.Series = append(plot.Series, curve)
		}
		plots = append(plots, plot)
	}
	return plots
}
