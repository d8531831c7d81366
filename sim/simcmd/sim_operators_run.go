package simcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
	"github.com/holdfast-db/holdfast/sim/operator"
)

// operatorCampaign runs sequences on several workers.
type operatorCampaign struct {
	flags     *operatorFlags
	sequences iter.Seq[operator.Sequence]
	total     uint64
	replay    bool // print a trace, and do not shrink a failure
}

type operatorOutcome struct {
	sequence operator.Sequence
	operator.Result
}

// operatorSummary is the command's JSON.
type operatorSummary struct {
	Sequences int     `json:"sequences"`
	Writes    int     `json:"acknowledged_writes"`
	Seconds   float64 `json:"seconds"`
	// Limits counts the sequences that met each documented limit.
	Limits struct {
		Refounded int `json:"refounded"`
		Forked    int `json:"forked"`
		Truncated int `json:"truncated"`
	} `json:"limits"`
	Failures []operatorFailure `json:"failures"`
}

type operatorFailure struct {
	Sequence string `json:"sequence"`
	Verdict  string `json:"verdict"`
	Check    string `json:"check"`
	Reason   string `json:"reason"`
	exitCode int
}

func (s *operatorSummary) add(o operatorOutcome) {
	s.Sequences++
	s.Writes += o.Writes
	if o.Limits.Refounded {
		s.Limits.Refounded++
	}
	if o.Limits.Forked {
		s.Limits.Forked++
	}
	if o.Limits.Truncated {
		s.Limits.Truncated++
	}
	if f := o.Failure; f != nil {
		s.Failures = append(s.Failures, operatorFailure{o.sequence.String(), f.Class.String(), f.Check, f.Text, f.Class.ExitCode()})
	}
}

func (k *operatorCampaign) run(c *cobra.Command) error {
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	out, status, began := c.OutOrStdout(), cli.NewStatusLine(c.ErrOrStderr()), time.Now()
	if k.flags.output == "json" {
		out = c.ErrOrStderr()
	}
	sum := operatorSummary{Failures: []operatorFailure{}}
	for o := range k.start(ctx, out) {
		sum.add(o)
		if o.Failure != nil {
			status.Clear()
			fmt.Fprintf(out, "%v\n  %s sim operators %s\n", o.Failure, simflag.Program(), cli.Quoted(o.sequence.String()))
			if !k.flags.keepGoing {
				stop()
			}
		}
		status.Show(fmt.Sprintf("%d of %d sequences, %d failed, %v", sum.Sequences, k.total, len(sum.Failures), time.Since(began).Round(time.Second)), len(sum.Failures) > 0)
	}
	status.Clear()
	sum.Seconds = time.Since(began).Seconds()
	return k.report(c, &sum)
}

// start returns the outcomes, until the sequences are exhausted or ctx is cancelled.
func (k *operatorCampaign) start(ctx context.Context, trace io.Writer) <-chan operatorOutcome {
	queue, outcomes := make(chan operator.Sequence), make(chan operatorOutcome)
	var workers sync.WaitGroup
	for range min(uint64(k.flags.workers), max(k.total, 1)) {
		workers.Go(func() {
			var runner operator.Runner
			if k.replay {
				runner.Trace = trace
			}
			for s := range queue {
				outcomes <- k.play(&runner, s)
			}
		})
	}
	go func() {
		for s := range k.sequences {
			if ctx.Err() != nil {
				break
			}
			queue <- s
		}
		close(queue)
		workers.Wait()
		close(outcomes)
	}()
	return outcomes
}

func (k *operatorCampaign) play(runner *operator.Runner, s operator.Sequence) operatorOutcome {
	if k.flags.auth {
		s = s.WithAuth()
	}
	defer k.flags.dog.watch(s.String())()
	result := runner.Run(s)
	if result.Failure != nil && !k.replay {
		s, result.Failure = runner.Shrink(s, result.Failure)
	}
	return operatorOutcome{s, result}
}

func (k *operatorCampaign) report(c *cobra.Command, sum *operatorSummary) error {
	if k.flags.output == "text" {
		fmt.Fprintf(c.OutOrStdout(), "%d passed, %d failed, %d acknowledged writes, %.1fs\nsequences that met a documented limit: %d refounded, %d forked, %d truncated\n",
			sum.Sequences-len(sum.Failures), len(sum.Failures), sum.Writes, sum.Seconds, sum.Limits.Refounded, sum.Limits.Forked, sum.Limits.Truncated)
	} else if err := json.NewEncoder(c.OutOrStdout()).Encode(sum); err != nil {
		return err
	}
	if len(sum.Failures) > 0 {
		return cli.ExitWith(sum.Failures[0].exitCode, fmt.Errorf("%d of %d sequences failed", len(sum.Failures), sum.Sequences))
	}
	return c.Context().Err()
}
