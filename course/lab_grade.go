package course

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
	"github.com/holdfast-db/holdfast/sim/laboratory/simflag"
)

const labGradeHelp = `Compile the simulator with the lab's file in DIR, and run the lab's checks.
The score is the percentage of the checks that pass, but 0 if any check finds the code
unsafe. No other file in DIR is read. On a terminal, the shortest failure then opens in the
explorer.

The lab "raft" compiles all Go files in DIR/myraft, and scores each stage separately. A stage
scores 0 if its first check fails, or if any of its checks finds the code unsafe. The limits
below apply to each stage. --seed changes only the checks random-*.

The lab "store" is scored in the same way, from the Go files in DIR/mystore. --seed changes
its workloads and faults. --pictures draws each failure's disk operations, and the plots of
the stage group-commit.

The lab "service" is scored in the same way, from the Go files in DIR/myservice. --seed changes
its operations and faults. --raft replaces the reference Raft with your own.

A run fails if it takes 20 s of CPU time, needs more memory than --memory-mib, or stalls for
5 s. After two such runs, the remaining checks are skipped. Concurrent checks share that
memory; a check that needs more than its share runs again alone. The code runs with your
permissions.

If DIR has a protocol.json instead, the grader builds and runs that program, and needs no Go.
A call may then compute or block for 10 s, and a check may take 10 minutes of CPU time. In the
lab "raft", the checks search-* and random-* have smaller budgets, as have most checks of the
lab "service". The grade states those budgets.

--junit and --gradescope also write the grade for other programs. Their files are valid from
the start, and are replaced after each check. If grading ends early, for example at --timeout,
the files give the reason and the score so far, and show the other checks as not run.

Exit codes:
  0   every check that was run passed
  1   a check failed; if it was a safety check, the lab or stage scores 0
  64  invalid command line, or DIR is not a workspace
  65  the code does not compile, or the program does not start; the score is 0
  69  no full grade: Go or the program's runtime is missing, the build failed for another
      reason, grading was interrupted or timed out, or a report could not be written`

// labGrade is the output of "holdfast lab grade".
type labGrade struct {
	*lab.Report
	ShortestFailure string `json:"shortest_failure,omitempty"`
	Explore         string `json:"explore,omitempty"` // the command that shows the shortest failure
	trace           string // the command that prints that failure, in a lab with stages
}

type labGradeFlags struct {
	exploreFlags
	check    string
	stage    string
	seed     uint32
	explore  bool
	reports  reportFiles
	pictures pictureDir
	raft     ownRaft

	memoryMiB int
	timeout   time.Duration
}

func newLabGrade(sources *rebuild.Tree) *cobra.Command {
	f := &labGradeFlags{exploreFlags: exploreFlags{sources: sources}}
	c := &cobra.Command{Use: "grade DIR", Short: "Test a solution in the simulator, and print its score", Long: labGradeHelp, Args: cli.ExactArgs(1)}
	printer := addLabOutput(c)
	c.Flags().StringVar(&f.check, "check", "", "run only this check, or the checks that match a pattern such as 'random-*'; the others count as not passed")
	c.Flags().StringVar(&f.stage, "stage", "", "run only this stage (lab service: "+strings.Join(lab.Service.Stages, ", ")+"; lab raft: "+strings.Join(lab.Raft.Stages, ", ")+"; lab store: "+strings.Join(lab.Store.Stages, ", ")+")")
	c.Flags().StringVar((*string)(&f.pictures), "pictures", "", "lab store: also write each failure and plot to `DIR` as CHECK.svg")
	addLabSeed(c, &f.seed)
	f.raft.addFlag(c)
	c.Flags().BoolVar(&f.explore, "explore", true, "on a terminal, show the shortest failure in the explorer")
	c.Flags().IntVar(&f.memoryMiB, "memory-mib", lab.MemoryMiBDefault, "the memory of all concurrent checks together, without the compiler")
	c.Flags().DurationVar(&f.timeout, "timeout", 0, "stop after this real time, which includes the build, and report the finished checks; 0 means no limit")
	f.reports.addFlags(c.Flags())
	f.addPage(c.Flags())
	c.RunE = cli.Run(func(c *cobra.Command, args []string) error {
		if err := f.reports.begin(); err != nil {
			return cli.ExitWith(cli.ExitUsage, err)
		}
		p, err := printer()
		if err != nil {
			return f.reports.refuse(err)
		}
		w, checks, err := f.selectChecks(args[0])
		if err != nil {
			return f.reports.refuse(cli.ExitWith(cli.ExitUsage, err))
		}
		return f.grade(c, p, w, checks)
	})
	return c
}

// selectChecks applies the flags to the workspace in dir.
func (f *labGradeFlags) selectChecks(dir string) (*lab.Workspace, []lab.Check, error) {
	const memoryMiBMax = 1 << 20
	if f.memoryMiB < lab.MemoryMiBMin || f.memoryMiB > memoryMiBMax {
		return nil, nil, fmt.Errorf("--memory-mib is %d; use %d to %d", f.memoryMiB, lab.MemoryMiBMin, memoryMiBMax)
	}
	if f.timeout < 0 {
		return nil, nil, errors.New("--timeout is negative; use a duration such as 9m, or 0 for no limit")
	}
	w, checks, err := openLab(dir, f.check, f.seed)
	if err != nil {
		return nil, nil, err
	}
	w.MemoryMiB = f.memoryMiB
	if f.stage != "" {
		checks, err = w.Lab.OfStage(f.stage, checks)
	}
	if err == nil {
		err = f.raft.applyTo(w)
	}
	if err == nil {
		err = f.pictures.prepare(w.Lab, checks)
	}
	return w, checks, err
}

// openLab returns a workspace with the checks that match a name or a pattern, or with all if the name is empty.
func openLab(dir, name string, seed uint32) (*lab.Workspace, []lab.Check, error) {
	w, err := lab.Open(dir)
	if err != nil {
		return nil, nil, cli.ExitWith(cli.ExitUsage, err)
	}
	w.Seed = seed
	if seed != 0 && w.Lab.Stages == nil {
		return nil, nil, cli.ExitWith(cli.ExitUsage, fmt.Errorf("lab %s has fixed seeds; omit --seed, which is for the labs service, raft and store", w.Lab.Name))
	}
	matching := slices.DeleteFunc(w.Lab.Checks(), func(c lab.Check) bool {
		matches, _ := path.Match(cmp.Or(name, "*"), c.Name) // a malformed pattern is reported as an unknown name
		return !matches
	})
	if len(matching) > 0 {
		return w, matching, nil
	}
	check, err := w.Lab.Check(name)
	return w, []lab.Check{check}, cli.ExitWith(cli.ExitUsage, err)
}

func buildLab(ctx context.Context, progress io.Writer, sources *rebuild.Tree, w *lab.Workspace) (*lab.Build, error) {
	code := w.Lab.File()
	if w.Lab.Stages != nil {
		code = w.Lab.Package + "/*.go"
	}
	if !w.External {
		fmt.Fprintf(progress, "compiling the simulator with %s (the first build takes longer)\n", code)
	}
	b, err := w.Build(ctx, sources)
	if failed := new(lab.CompileError); errors.As(err, &failed) {
		return nil, cli.ExitWith(cli.ExitData, err)
	}
	return b, cli.ExitWith(cli.ExitUnavailable, err)
}

// runChecks builds the code and runs the checks, and updates the report files after each check. It returns the grade so
// far even with an error. The build is nil if the build failed.
func (f *labGradeFlags) runChecks(ctx context.Context, c *cobra.Command, p *cli.Printer, w *lab.Workspace, checks []lab.Check) (*lab.Build, *lab.Report, error) {
	if f.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, f.timeout, fmt.Errorf("the time limit of %v has passed; raise --timeout, or select fewer checks", f.timeout))
		defer cancel()
	}
	// This process keeps the messages of a program in another language. Its garbage must not fill the container.
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(int64(f.memoryMiB) << 20 / 2))
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // below that limit, frequent collections of a small heap only cost time
	var results []lab.Result
	f.reports.update(w.Lab, w.Report(nil))
	b, err := buildLab(ctx, c.ErrOrStderr(), f.sources, w)
	if err == nil {
		show := labProgress(c, p, len(checks))
		_, err = b.Grade(ctx, checks, func(r lab.Result) {
			results = append(results, r)
			f.reports.update(w.Lab, w.Report(results))
			show(r)
		})
	}
	r := w.Report(results)
	if failed := new(lab.CompileError); errors.As(err, &failed) {
		r.CompileErrors = failed.Messages
	} else if err != nil {
		err = cli.ExitWith(cli.ExitUnavailable, fmt.Errorf("grading did not finish: %w", cmp.Or(context.Cause(ctx), err)))
		r.Unfinished = err.Error()
	}
	return b, r, errors.Join(cli.ExitWith(cli.ExitUnavailable, f.reports.write(w.Lab, r)), err)
}

func (f *labGradeFlags) grade(c *cobra.Command, p *cli.Printer, w *lab.Workspace, checks []lab.Check) error {
	ctx, cancel := cli.UntilSignal(cli.CommandContext(c))
	defer cancel()
	b, r, err := f.runChecks(ctx, c, p, w, checks)
	if r.CompileErrors != "" {
		return errors.Join(err, p.Print(labGrade{Report: r}, "score: 0 of %d\n", r.MaxScore))
	}
	if b == nil {
		return err
	}
	defer b.Close()
	grade := labGrade{Report: r}
	if shortest := r.ShortestFailure(); shortest != nil {
		grade.ShortestFailure, grade.Explore = shortest.Name, labCommand("explore", w, shortest.Name)
		grade.trace = labCommand("trace", w, shortest.Name)
	} else if first := r.StageFailure(); first != nil && first.Invariant == stage.SharedState {
		grade.trace = labCommand("trace", w, first.Name)
	}
	if err := errors.Join(err, p.Print(grade, "%s", grade.summary()), f.pictures.write(r.Checks)); err != nil || r.Passed == len(checks) {
		return err
	}
	if grade.Explore != "" && f.explore && !p.JSON && isInteractive(c.OutOrStdout()) {
		check, _ := w.Lab.Check(grade.ShortestFailure) // it was just run
		check.Run.Text = cmp.Or(r.ShortestFailure().Scenario, check.Run.Text)
		if err := f.showLab(ctx, c, b, check); err != nil {
			return err
		}
	}
	err = fmt.Errorf("%d of %s did not pass", grade.checksRun()-r.Passed, cli.Plural(uint64(len(checks)), "check"))
	if skipped := len(checks) - grade.checksRun(); skipped > 0 {
		err = fmt.Errorf("%w, and %d did not run", err, skipped)
	}
	return cli.ExitWith(cli.ExitNo, err)
}

func (g labGrade) checksRun() int {
	return len(slices.DeleteFunc(slices.Clone(g.Checks), func(r lab.Result) bool { return r.Verdict == lab.Skipped }))
}

// labProgress prints a line for each result. With JSON, the lines go to stderr.
func labProgress(c *cobra.Command, p *cli.Printer, total int) func(lab.Result) {
	status := cli.NewStatusLine(p.W)
	if p.JSON {
		status = cli.NewStatusLine(c.ErrOrStderr())
	}
	count, stage := 0, ""
	return func(r lab.Result) {
		count++
		if r.Stage != stage {
			stage = r.Stage
			status.Say("stage "+stage, false)
		}
		if stage != "" && r.Verdict == lab.Skipped {
			return // the summary counts these checks
		}
		line := fmt.Sprintf("%*d/%d  %-21s %-9s %s", max(2, len(fmt.Sprint(total))), count, total, r.Name, r.Verdict, cli.Visible(r.Reason))
		status.Say(strings.TrimRight(line, " "), r.Verdict != lab.Passed)
	}
}

// summary describes the first unsafe check and the shortest failure, or else the first failure, and gives the score.
func (g labGrade) summary() string {
	if g.Stages != nil {
		return g.stageSummary()
	}
	var text strings.Builder
	shortest := g.Report.ShortestFailure()
	switch {
	case g.Unsafe && (shortest == nil || shortest.Verdict != lab.Unsafe):
		describeFailure(&text, g.first(func(r lab.Result) bool { return r.Verdict == lab.Unsafe }))
	case shortest == nil:
		describeFailure(&text, g.first(func(r lab.Result) bool { return r.Verdict != lab.Passed }))
	}
	describeFailure(&text, shortest)
	if g.Explore != "" {
		fmt.Fprintf(&text, "  step through this run: %s\n", g.Explore)
	}
	return text.String() + "\n" + g.scores()
}

// scores gives the score, and the reason for a score of 0.
func (g labGrade) scores() string {
	if g.Stages != nil {
		return g.stageScores()
	}
	var text strings.Builder
	notRun := ""
	if n := g.Total - g.checksRun(); n > 0 {
		notRun = fmt.Sprintf(", %d not run", n)
	}
	fmt.Fprintf(&text, "score: %d of %d (%d of %d checks passed%s)\n", g.Score, g.MaxScore, g.Passed, g.Total, notRun)
	if g.Unsafe {
		text.WriteString("The code is unsafe. A failed safety check fails the whole lab.\n")
	}
	return text.String()
}

// first returns the first matching result, or nil.
func (g labGrade) first(match func(lab.Result) bool) *lab.Result {
	if i := slices.IndexFunc(g.Checks, match); i >= 0 {
		return &g.Checks[i]
	}
	return nil
}

func describeFailure(w io.Writer, failure *lab.Result) {
	if failure == nil {
		return
	}
	fmt.Fprintf(w, "\n%s: %s\n", failure.Name, cli.Visible(failure.Reason))
	for _, place := range failure.Stack {
		fmt.Fprintf(w, "  at %s\n", place)
	}
	for _, line := range failure.Output {
		fmt.Fprintf(w, "  printed: %s\n", cli.Visible(line))
	}
}

// labCommand returns the command line that shows a check with "explore" or "trace".
func labCommand(verb string, w *lab.Workspace, check string) string {
	command := fmt.Sprintf("%s lab %s %s %s", simflag.Program(), verb, cli.Quoted(w.Dir), cli.Quoted(check))
	if w.Seed != 0 {
		command += fmt.Sprintf(" --seed %d", w.Seed)
	}
	if w.OwnRaft != nil {
		command += " --raft " + cli.Quoted(w.OwnRaft.Dir)
	}
	return command
}

func newLabExplore(sources *rebuild.Tree) *cobra.Command {
	f := &exploreFlags{sources: sources}
	var seed uint32
	var raft ownRaft
	c := &cobra.Command{
		Use: "explore DIR CHECK", Short: "Step through one check of a lab, run on your code", Args: cli.ExactArgs(2),
		Long: `Open one check of a lab in the explorer. Every run on the page uses the lab's file in DIR,
as it was when the command started. In the lab "raft", the page shows the check's shortest
failure, and CHECK may also be a scenario file. In the lab "store", the page is a picture of
the check's shortest failure, or its plot. In the lab "service", the page shows the check's
failure, or else its first run, and takes no actions.`,
		RunE: cli.Run(func(c *cobra.Command, args []string) error {
			w, check, err := openLabRun(args[0], args[1], seed)
			if err != nil {
				return err
			}
			if err := raft.applyTo(w); err != nil {
				return err
			}
			if check.Run.Unit != "" {
				return cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s runs without a cluster, so the explorer can't show it; run \"holdfast lab grade\" with --check %[1]s", args[1]))
			}
			ctx, cancel := cli.UntilSignal(cli.CommandContext(c))
			defer cancel()
			b, err := buildLab(ctx, c.ErrOrStderr(), f.sources, w)
			if err != nil {
				return err
			}
			defer b.Close()
			return f.showLab(ctx, c, b, check)
		}),
	}
	addLabSeed(c, &seed)
	raft.addFlag(c)
	f.addPage(c.Flags())
	return c
}

// showLab serves the explorer with the student's build until a signal arrives. The page opens at the failure, if any.
func (f *exploreFlags) showLab(ctx context.Context, c *cobra.Command, b *lab.Build, check lab.Check) error {
	switch b.Lab {
	case lab.Raft:
		return f.showStageCheck(ctx, c, b, check)
	case lab.Store:
		return f.showStoreCheck(ctx, c, b, check)
	case lab.Service:
		return f.showServiceCheck(ctx, c, b, check)
	}
	outcome, err := b.Runner.Judge(ctx, check.Run)
	if err != nil {
		return fmt.Errorf("the explorer can't show %s: %s; \"holdfast lab grade\" prints the details", check.Name, cli.Visible(err.Error()))
	}
	server := explore.NewLabServer(f.sources, explore.Solution{Runner: b.Runner, Changed: b.Changed, Command: labCommand("explore", b.Workspace, check.Name)})
	fragment := textFragment(check.Run.Text)
	if check.Run.Seed != 0 {
		fragment = fmt.Sprintf("#seed=%d&faults=%s", check.Run.Seed, url.QueryEscape(check.Run.Faults))
	}
	if outcome.At > 0 {
		fragment += fmt.Sprintf("&t=%d", outcome.At)
	}
	return f.serve(c, server, fragment)
}

// isInteractive is stricter than cli.IsTerminal, which also accepts /dev/null: a script must never wait for Ctrl-C.
func isInteractive(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
