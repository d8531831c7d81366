package diskfaults

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/test/runner"
)

// mixOutcome is the result of one round.
type mixOutcome struct {
	Seed    uint64 `json:"seed"`
	Steps   string `json:"steps"`
	Verdict string `json:"verdict"`
	err     error  // with the last log lines of all processes
}

func (o *mixOutcome) String() string { return o.Verdict }

func (o *mixOutcome) Details() []string { return []string{o.Steps} }

// runMix plays the rounds of consecutive seeds, and prints a line for each.
func runMix(ctx context.Context, o runner.Options, seed uint64, rounds int) error {
	var jobs []*runner.Job
	for i := range uint64(rounds) {
		r := &mixRound{draw: newDraw(seed + i), allowed: recoveryTime}
		perform := func(t *runner.Trial) runner.Outcome { return r.play(t, holdfast()) }
		jobs = append(jobs, &runner.Job{Name: fmt.Sprint("seed ", r.seed), Server: runner.Holdfast, Perform: perform})
	}
	results, err := []*mixOutcome{}, o.Run(ctx, jobs)
	for _, job := range jobs {
		if out, ok := job.Outcome.(*mixOutcome); ok {
			results, err = append(results, out), errors.Join(err, out.err)
		}
	}
	return errors.Join(err, o.Print(results, func(w io.Writer) {
		for _, r := range results {
			fmt.Fprintf(w, "seed %d: %s: %s\n", r.Seed, r.Steps, r.Verdict)
		}
	}))
}

func (r *mixRound) play(t *runner.Trial, s *server) *mixOutcome {
	out := &mixOutcome{Seed: r.seed, Steps: r.draw.String()}
	err := t.Try(func() {
		r.cluster = newCluster(t, s)
		r.begin()
		r.copyDisks()
		r.endMembers()
		r.startMembers()
		out.Verdict = r.judge()
	})
	if err != nil {
		out.Verdict, out.err = "FAILED: "+err.Error(), fmt.Errorf("seed %d: %w\n%s", r.seed, err, logTails(t))
	}
	return out
}

func logTails(t *runner.Trial) string {
	if t.Pool == nil {
		return ""
	}
	return t.Pool.LogTails(100)
}
