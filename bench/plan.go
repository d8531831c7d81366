package bench

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench/internal/fsync"
	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// benchPlan holds the flags of the commands that measure settings in rounds, on files in a directory.
type benchPlan struct {
	dir    string
	full   bool
	rounds int
	slice  time.Duration
	output benchOutput
	method fsync.Choice // of --sync-method
}

func (p *benchPlan) addFlags(cmd *cobra.Command, slice time.Duration) {
	fs := cmd.Flags()
	fs.BoolVar(&p.full, "full", false, "measure all combinations")
	fs.IntVar(&p.rounds, "rounds", 5, "how often each measurement is repeated")
	fs.DurationVar(&p.slice, "slice", slice, "duration of each setting in a round")
	p.output.addFlags(cmd)
}

// check reads the directory argument, and validates the flags.
func (p *benchPlan) check(args []string) error {
	p.dir = "."
	if len(args) > 0 {
		p.dir = args[0]
	}
	switch {
	case p.rounds < 1:
		return cli.ExitWith(cli.ExitUsage, errors.New("--rounds must be 1 or more"))
	case p.slice <= 0:
		return cli.ExitWith(cli.ExitUsage, errors.New("--slice must be above 0"))
	}
	return p.output.check()
}

// diskBench describes a benchmark that writes its files under the plan's directory.
type diskBench struct {
	name, step string // see harness.Report
	space      int64  // the most bytes that the files need
	measure    measureFunc
	judge      func(*harness.Report) (verdict fmt.Stringer, err error)
}

// measureFunc runs all rounds of a benchmark, and shows the progress on the status line.
type measureFunc func(context.Context, *cli.StatusLine) ([]harness.Result, error)

// measureAndReport runs a benchmark and prints its report. The caller has called check.
func (p *benchPlan) measureAndReport(cmd *cobra.Command, b diskBench) error {
	ctx, stop := cli.UntilSignal(cli.CommandContext(cmd))
	defer stop()
	report := p.describe(b.name, b.step)
	err := p.needs(b.space)
	if err == nil {
		report.Results, err = b.measure(ctx, cli.NewStatusLine(cmd.ErrOrStderr()))
	}
	if err != nil {
		return cli.ExitWith(cli.ExitDisk, p.explain(err))
	}
	verdict, err := b.judge(report)
	if err != nil {
		return cli.ExitWith(cli.ExitDisk, err)
	}
	report.Verdict, report.Words = verdict, verdict.String()
	p.method.Label(report)
	return p.output.write(cmd, report)
}

// describe begins a report about the directory.
func (p *benchPlan) describe(name, step string) *harness.Report {
	version, revision := cli.BuildVersion()
	return &harness.Report{Name: name, Step: step, Machine: harness.Describe(p.dir, version+" ("+revision+")")}
}

// needs refuses a disk that has less room than the files take.
func (p *benchPlan) needs(space int64) error {
	if free, ok := platform.FreeBytes(p.dir); ok && free < space {
		return fmt.Errorf("%w: %s free, but the benchmark needs up to %s", syscall.ENOSPC, cli.BytesText(free), cli.BytesText(space))
	}
	return nil
}

// run measures the cases and shows how far it is.
func (p *benchPlan) run(ctx context.Context, status *cli.StatusLine, cases []harness.Case, expected time.Duration) ([]harness.Result, error) {
	status.Say(fmt.Sprintf("measuring %s in %s takes about %v", cli.Plural(len(cases), "setting"), cli.Plural(p.rounds, "round"), expected.Round(time.Second)), false)
	plan := harness.Plan{Cases: cases, Rounds: p.rounds, Slice: p.slice, Progress: showProgress(status)}
	defer status.Clear()
	return plan.Run(ctx)
}

func showProgress(status *cli.StatusLine) func(harness.Progress) {
	return func(at harness.Progress) {
		status.Show(fmt.Sprintf("round %d of %d, %v left: %s", at.Round, at.Rounds, at.Left.Round(time.Second), at.Case.Name()), false)
	}
}

// explain adds the remedy to an error.
func (p *benchPlan) explain(err error) error {
	why := err
	if at := (*fs.PathError)(nil); errors.As(err, &at) {
		why = at.Err // without the name of a file that is gone
	}
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; the benchmark's files were removed")
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("directory %s does not exist", p.dir)
	case errors.Is(err, fs.ErrPermission), platform.Is(err, syscall.EROFS):
		return fmt.Errorf("cannot write to %s: %w; run the command as the member's user, or choose another directory", p.dir, why)
	case platform.Is(err, syscall.ENOSPC), platform.Is(err, syscall.EDQUOT):
		return fmt.Errorf("not enough space in %s: %w; free some space, or choose another directory on the same disk", p.dir, why)
	}
	return err
}
