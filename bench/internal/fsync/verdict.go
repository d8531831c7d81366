package fsync

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/bench/internal/versus"
)

const (
	// slow is the limit for the p99 sync latency of a leader's disk; etcd's guide has the same limit. Each write waits for
	// a sync, and the next batch waits behind that sync.
	slow = 10 * time.Millisecond

	// unsure is the ratio between two rounds' p50 above which the verdict warns of noise.
	unsure = 1.5
)

// Verdict reports whether a disk is fast enough for a leader, and the best way to write a log to that disk.
type Verdict struct {
	Fit      bool     `json:"fit"`
	Problems []string `json:"problems"`         // why it isn't
	Policy   string   `json:"policy,omitempty"` // as wal.ParsePolicy reads it; this and the next two are empty where a sync does nothing
	Method   string   `json:"method,omitempty"`
	Layout   string   `json:"layout,omitempty"`
	Advice   []string `json:"advice"`
}

// Judge needs the results of Quick at least.
func Judge(m harness.Machine, results []harness.Result) (Verdict, error) {
	one := find(results, usual)
	batch := find(results, setting{usual.method, usual.layout, 64, usual.writers, false})
	if one == nil || batch == nil {
		return Verdict{}, errors.New("the baseline setting was not measured")
	}
	if why := m.Pointless(one.Percentile(50)); why != "" {
		return Verdict{Problems: []string{why}, Advice: []string{}}, nil
	}
	v := Verdict{Problems: []string{}}
	v.judgeTail(one)
	v.doubt(one)
	if busy := find(results, busyOne); busy != nil {
		v.explainLoad(one, busy)
	}
	v.choosePolicy(one, batch)
	v.chooseWay(one, results)
	if m.VolatileCache() {
		v.Advice = append(v.Advice, "The drive has a volatile write cache. Data is durable only after a sync that flushes the cache, as the durable methods above do. Do not mount with nobarrier.")
	}
	return v, nil
}

// judgeTail compares the slow syncs with the limit. With busy processors most of their time can be spent on waiting for
// one: that isn't the disk's fault, but the clients wait all the same.
func (v *Verdict) judgeTail(one *harness.Result) {
	p99, undisturbed := one.Percentile(99), one.UndisturbedPercentile(99)
	v.Fit = undisturbed < slow
	switch {
	case !v.Fit:
		v.Problems = append(v.Problems, fmt.Sprintf("p99 sync latency is %s; it should be below %s. Put the WAL on a faster disk (--wal-dir), or move other programs off this disk.",
			harness.Short(p99), harness.Short(slow)))
	case p99 >= slow:
		v.Advice = append(v.Advice, fmt.Sprintf("p99 sync latency is %s; it should be below %s. The disk is not the cause.", harness.Short(p99), harness.Short(slow)))
	default:
		v.Advice = append(v.Advice, fmt.Sprintf("p99 sync latency is %s; the limit for a leader is %s.", harness.Short(p99), harness.Short(slow)))
	}
	if p99 > 2*undisturbed {
		v.Advice = append(v.Advice, fmt.Sprintf("The CPUs are busy: after a sync completes, the thread waits to be scheduled. Without that wait, p99 would be %s instead of %s. Keep a core free for the leader.",
			harness.Short(undisturbed), harness.Short(p99)))
	}
}

// explainLoad adds advice if Linux's scheduler statistics show that busy processors cause the tail latency.
func (v *Verdict) explainLoad(one, busy *harness.Result) {
	p99, undisturbed, idle := busy.Percentile(99), busy.UndisturbedPercentile(99), one.Percentile(99)
	if p99 < 2*idle || p99 < 2*undisturbed {
		return // no tail, or not one that waits for a processor explain
	}
	v.Advice = append(v.Advice, fmt.Sprintf("With all cores busy, p99 sync latency is %s instead of %s. The cause is scheduling delay, not the disk: without the wait for a CPU, p99 would be %s. Give the leader a dedicated core or a higher priority (nice, CPUWeight).",
		harness.Short(p99), harness.Short(idle), harness.Short(undisturbed)))
}

func (v *Verdict) doubt(one *harness.Result) {
	if warning := noise(one); warning != "" {
		v.Advice = append(v.Advice, warning)
	}
}

// noise returns a warning if the rounds disagree, in general or about the limit, and "" otherwise.
func noise(one *harness.Result) string {
	low, high := one.Range(harness.P50)
	low99, high99 := one.Range(harness.P99)
	if float64(high) > unsure*float64(low) || (low99 < slow) != (high99 < slow) {
		return fmt.Sprintf("The result is noisy: across rounds, p50 ranged from %s to %s and p99 from %s to %s. Other programs may be using the disk or the CPUs. Measure again when the machine is idle, or raise --rounds.",
			harness.Short(low), harness.Short(high), harness.Short(low99), harness.Short(high99))
	}
	return ""
}

// choosePolicy compares one record in a sync with 64. Where a batch gains nothing, a sync for each record is as good.
func (v *Verdict) choosePolicy(one, batch *harness.Result) {
	gain := harness.Compare(batch, one).Throughput
	if gain.Outcome != versus.Inconclusive && gain.High < 1.2 {
		v.Policy = "always"
		v.Advice = append(v.Advice, fmt.Sprintf("Sync policy: one sync per record (always) is about as fast as group commit. Batches of 64 records against single records: %s.", gain.Of("throughput")))
		return
	}
	v.Policy = "group"
	v.Advice = append(v.Advice, fmt.Sprintf("Sync policy: group commit (group), Holdfast's default. Batches of 64 records against single records: %s.", gain.Of("throughput")))
}

// chooseWay looks for another durable method or layout that is provably faster under the same conditions.
func (v *Verdict) chooseWay(one *harness.Result, results []harness.Result) {
	best, gain := one, versus.Estimate{Ratio: 1}
	others := "no durable method is faster"
	for i := range results {
		r := &results[i]
		if r == one || r.Case.Note != "" || !slices.Equal(r.Case.Params[2:], one.Case.Params[2:]) {
			continue
		}
		if e := harness.Compare(r, one).P50; e.Outcome == versus.Lower && e.Ratio < gain.Ratio {
			best, gain = r, e
		} else if e.Outcome == versus.Inconclusive {
			others = "the comparison with other durable methods is inconclusive (raise --rounds)"
		}
	}
	v.Method, v.Layout = best.Case.Params[0].Value, best.Case.Params[1].Value
	if best == one {
		v.Advice = append(v.Advice, fmt.Sprintf("Write method: %s with %s blocks, as Holdfast uses; %s.", v.Method, v.Layout, others))
		return
	}
	v.Advice = append(v.Advice, fmt.Sprintf("Write method: %s with layout %s is fastest. Against Holdfast's method (%s, %s), it has %s.",
		v.Method, v.Layout, usual.method.name, usual.layout, gain.Of("p50 latency")))
}

func find(results []harness.Result, s setting) *harness.Result {
	return harness.Find(results, s.params())
}

// String returns the verdict as text, one finding per line.
func (v Verdict) String() string {
	head := "FIT for a leader."
	if !v.Fit {
		head = "NOT FIT for a leader."
	}
	var b strings.Builder
	fmt.Fprintln(&b, head)
	for _, line := range slices.Concat(v.Problems, v.Advice) {
		fmt.Fprintf(&b, "- %s\n", line)
	}
	return b.String()
}
