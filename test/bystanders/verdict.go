package bystanders

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-db/holdfast/test/runner"
)

const (
	allowance      = 100 * time.Millisecond
	keptThroughput = 0.8
	// roundsAfterMiss is the number of rounds of an activity whose first round misses a target. Two runs of one server
	// can differ by more than a target allows.
	roundsAfterMiss = 5
)

// row is one activity on all selected servers.
type row struct {
	Activity string              `json:"activity"`
	Outcomes map[string]*outcome `json:"servers"`
	Misses   []string            `json:"misses"` // of the current build
	// MissedRounds is the number of rounds that missed a target.
	MissedRounds int `json:"missed_rounds"`
}

func tabulate(jobs []*runner.Job) []row {
	rows := []row{}
	for _, a := range activities {
		outcomes := map[string]*outcome{}
		for _, job := range jobs {
			if job.Name == a.name && job.Outcome != nil {
				outcomes[job.Server] = job.Outcome.(*outcome)
			}
		}
		if len(outcomes) > 0 {
			rows = append(rows, row{Activity: a.name, Outcomes: outcomes, Misses: judge(outcomes)})
		}
	}
	return rows
}

// decidingRound returns the round with the median number of missed targets. Noise excuses no failure, so a round in
// which a client with its own connection has seen an error or lost its lease decides alone.
func decidingRound(rounds []row) row {
	slices.SortStableFunc(rounds, func(a, b row) int { return cmp.Compare(len(a.Misses), len(b.Misses)) })
	deciding, missed := rounds[len(rounds)/2], 0
	for _, r := range rounds {
		missed += min(len(r.Misses), 1)
		if o := r.Outcomes[runner.Holdfast]; o.Error != "" || slices.ContainsFunc(o.Own, experience.failed) {
			deciding = r
		}
	}
	deciding.MissedRounds = missed
	return deciding
}

func (e experience) failed() bool {
	return e.LeaseLost || slices.ContainsFunc(e.Latencies[:], func(l latency) bool { return l.Errors > 0 })
}

// bound is the target for a request of a modest client with its own connection.
func (o *outcome) bound(l latency) time.Duration { return allowance + 2*l.Unloaded + 3*o.Busy.Longest }

// judge returns the targets that the current build misses. A comparison needs a measurement of the release.
func judge(outcomes map[string]*outcome) (misses []string) {
	o := outcomes[runner.Holdfast]
	if o == nil {
		return nil
	}
	if o.Error != "" {
		return []string{o.Error}
	}
	for _, e := range o.Own {
		misses = append(misses, e.misses(false, func(kind int) (time.Duration, bool) { return o.bound(e.Latencies[kind]), false })...)
	}
	if o.Busy.Unit != "" && o.Busy.PerSecond == 0 {
		misses = append(misses, "the busy client made no progress")
	}
	previous := measured(outcomes[runner.Previous])
	if previous == nil {
		return misses
	}
	if o.Busy.PerSecond < keptThroughput*previous.Busy.PerSecond {
		misses = append(misses, fmt.Sprintf("the busy client has %.0f %% of the previous release's throughput", 100*o.Busy.PerSecond/previous.Busy.PerSecond))
	}
	before := previous.Busy.Shared
	return append(misses, o.Busy.Shared.misses(before.LeaseLost, func(kind int) (time.Duration, bool) {
		return allowance + 2*before.Latencies[kind].P90, before.Latencies[kind].failsOrNearly()
	})...)
}

// failsOrNearly reports whether a request has failed, or has come within the allowance of its timeout. A request that waits
// for the whole activity ends at about its timeout, so chance decides whether that request fails.
func (l latency) failsOrNearly() bool { return l.Errors > 0 || l.Max+allowance >= requestTimeout }

func measured(o *outcome) *outcome {
	if o == nil || o.Error != "" {
		return nil
	}
	return o
}

// misses compares a client's results with the limit on each kind of request.
func (e experience) misses(mayLoseLease bool, limit func(kind int) (p90 time.Duration, mayFail bool)) (misses []string) {
	for kind, l := range e.Latencies {
		switch p90, mayFail := limit(kind); {
		case l.Errors > 0 && !mayFail:
			misses = append(misses, fmt.Sprintf("%s: %s: %d failed (%s)", e.Client, l.Request, l.Errors, l.LastError))
		case l.P90 > p90:
			misses = append(misses, fmt.Sprintf("%s: %s: p90 is %s ms, above %s ms", e.Client, l.Request, ms(l.P90), ms(p90)))
		}
	}
	if e.LeaseLost && !mayLoseLease {
		misses = append(misses, e.Client+": the lease was lost")
	}
	return misses
}
