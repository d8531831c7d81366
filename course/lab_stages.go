package course

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/course/internal/explore"
	"github.com/holdfast-db/holdfast/course/internal/lab"
	"github.com/holdfast-db/holdfast/course/internal/lab/stage"
	"github.com/holdfast-db/holdfast/internal/base/textfile"
	"github.com/holdfast-db/holdfast/internal/base/userfile"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/sim"
	"github.com/holdfast-db/holdfast/sim/consensus/harness"
	"github.com/holdfast-db/holdfast/sim/laboratory/protocols"
	"github.com/holdfast-db/holdfast/sim/laboratory/rebuild"
)

// This file has the parts of "holdfast lab" that only the labs with stages use.

func addLabSeed(c *cobra.Command, seed *uint32) {
	c.Flags().Uint32Var(seed, "seed", 0, "labs service, raft and store: use set `N` of seeds for the random runs; no two sets share a seed")
}

// traceAfterSteps is the number of lines that show the last call, after the steps of a failure.
const traceAfterSteps = 5

// stageSummary describes the failure to fix first, and gives the score of each stage.
func (g labGrade) stageSummary() string {
	var text strings.Builder
	describePlots(&text, g.Checks...)
	if f := g.StageFailure(); f != nil {
		describeStageFailure(&text, f)
		trace := f.Trace
		if f.Run != "" && len(f.Steps) > 0 {
			trace = nil // the steps end with the failure
		} else if len(f.Steps) == 0 || f.Invariant == harness.CheckScenario || f.Verdict == sim.Stuck.String() {
			writeIndented(&text, "\nThe shortest scenario found:\n", withoutHarms(f.Scenario))
		} else {
			trace = trace[max(0, len(trace)-traceAfterSteps):]
		}
		writeIndented(&text, "\nThe end of the trace:\n", strings.Join(trace, "\n"))
	}
	if g.Explore != "" && g.Lab == lab.Store.Name {
		fmt.Fprintf(&text, "\nsee the picture:        %s\nprint the whole trace:  %s\n", g.Explore, g.trace)
	} else if g.Explore != "" {
		fmt.Fprintf(&text, "\nstep through this run:  %s\nprint its whole trace:  %s\n", g.Explore, g.trace)
	} else if g.trace != "" {
		fmt.Fprintf(&text, "\nprint the run's trace:  %s\n", g.trace)
	}
	return text.String() + "\n" + g.stageScores()
}

func (g labGrade) stageScores() string {
	var text strings.Builder
	ungraded, remark := 0, ""
	for _, s := range g.Stages {
		note := fmt.Sprintf("%d of %d checks passed", s.Passed, s.Total)
		if s.Run == 0 {
			ungraded++
			note, remark = "not run", fmt.Sprintf(" (%d of %d stages not graded)", ungraded, len(g.Stages))
		} else if s.Run < s.Total {
			note += fmt.Sprintf(", %d not run", s.Total-s.Run)
		}
		if s.Unsafe {
			note += "; unsafe code scores 0"
		}
		fmt.Fprintf(&text, "%-12s %2d of %d  %s\n", s.Name, s.Score, s.MaxScore, note)
	}
	if g.Budgets != "" {
		fmt.Fprintln(&text, g.Budgets)
	}
	fmt.Fprintf(&text, "score: %d of %d%s\n", g.Score, g.MaxScore, remark)
	return text.String()
}

// memberState begins each member's state in a message of the simulator.
var memberState = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?:;|(:| [Nn]ow)) (member \d is )`) })

func describeStageFailure(w io.Writer, f *lab.Result) {
	describeFailure(w, f)
	writeIndented(w, "", memberState().ReplaceAllString(f.Detail, "$1\n  $2"))
	writeIndented(w, "\nThe steps that matter:\n", strings.Join(f.Steps, "\n"))
	describeSequence(w, f)
}

// withoutHarms removes the comments that follow a scenario's statements, which describe failures that did not occur.
func withoutHarms(scenario string) string {
	lines := strings.Split(scenario, "\n")
	for i, line := range lines {
		if !strings.HasPrefix(line, "#") {
			lines[i], _, _ = strings.Cut(line, " # ")
		}
	}
	return strings.Join(lines, "\n")
}

// writeIndented writes nothing for an empty text.
func writeIndented(w io.Writer, heading, text string) {
	for line := range strings.Lines(text) {
		fmt.Fprintln(w, heading+strings.TrimRight("  "+cli.Visible(strings.TrimSuffix(line, "\n")), " "))
		heading = ""
	}
}

// openLabRun returns a workspace with one check. In the lab "raft", the name may also be that of a scenario file.
func openLabRun(dir, name string, seed uint32) (*lab.Workspace, lab.Check, error) {
	w, _, err := openLab(dir, "", seed)
	if err != nil {
		return nil, lab.Check{}, err
	}
	check, err := w.Lab.Check(name)
	if err == nil || w.Lab != lab.Raft || !strings.ContainsAny(name, `./\`) {
		return w, check, cli.ExitWith(cli.ExitUsage, err)
	}
	if seed != 0 {
		return nil, check, cli.ExitWith(cli.ExitUsage, fmt.Errorf(`--seed doesn't apply to a file; add a line "seed N" to %s`, name))
	}
	check.Name = name
	check.Run.Text, err = readLabScenario(name)
	return w, check, cli.ExitWith(cli.ExitUsage, err)
}

func readLabScenario(name string) (string, error) {
	data, err := userfile.Read(name)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode(data)
	if err == nil {
		_, err = harness.ParseScenario(text, nil)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return text + "\n", nil
}

// replayLab returns a run that can be shown.
func replayLab(ctx context.Context, b *lab.Build, check lab.Check) (lab.Result, error) {
	r, err := b.Replay(ctx, check)
	if err != nil {
		r.Reason = err.Error()
	}
	if err != nil || r.Scenario == "" {
		return r, fmt.Errorf("%s has no run to show: %s", check.Name, cli.Visible(r.Reason))
	}
	return r, nil
}

// showStageCheck is showLab for the lab "raft".
func (f *exploreFlags) showStageCheck(ctx context.Context, c *cobra.Command, b *lab.Build, check lab.Check) error {
	r, err := replayLab(ctx, b, check)
	if err != nil {
		return err
	} else if r.Invariant == stage.SharedState {
		return fmt.Errorf("the explorer can't show %s, because the nodes share state; run %s", check.Name, labCommand("trace", b.Workspace, check.Name))
	}
	if b.External {
		protocols.Link(stage.ProtocolName, b.Protocol(ctx))
	}
	server := explore.NewLabServer(f.sources, explore.Solution{
		Runner: b.Runner, Command: labCommand("explore", b.Workspace, check.Name),
		Setup: &explore.Setup{Protocol: stage.ProtocolName}, Explain: explainStageFailure,
	})
	fragment := textFragment(r.Scenario)
	if r.At > 0 {
		fragment += fmt.Sprintf("&t=%d", r.At)
	}
	return f.serve(c, server, fragment)
}

// explainStageFailure replaces the message about a script's failed line with the grader's sentence. The messages of the
// other checks are sentences already, and name the members in the picture.
func explainStageFailure(a *explore.Answer) {
	reason := stage.Explain(&sim.Failure{Check: a.Failure.Check, Text: a.Failure.Text}, a.Text).Reason
	if a.Failure.Check != harness.CheckScenario || reason == "" {
		return
	}
	first, size := utf8.DecodeRuneInString(reason)
	a.Summary = strings.ToUpper(string(first)) + reason[size:] + "."
	a.Failure.Sentence = a.Summary
	for i := range a.Film.Notes {
		if note := &a.Film.Notes[i]; note.Kind == sim.NoteFailure {
			note.Text = a.Summary
		}
	}
}

const labTraceHelp = `Print one run of your code in the lab "raft": its scenario, and then every message, write,
request, fault, change of a node's variables and line from Host.Logf. The run is the check's
shortest failure, or else its first run. CHECK may also be a scenario file. The exit code is 1
if the run fails.

--calls saves the calls of that run, so that a debugger can repeat them without the simulator.
The trace then shows the number of each call. For Go, the file is a test: name it
DIR/myraft/replay_test.go, and debug TestReplay. For another language, the file has the
program's input lines: pass it on stdin, or run python3 raft.py --replay FILE [--break CALL].

In the lab "store", print the calls and disk operations of the check's shortest failure, and
the last 200 lines that your code printed. The check latency also shows its slowest commit.

In the lab "service", print the operations, messages, entries and faults of the check's
failure, or else of its first run, and the last 200 lines that your code printed.`

func newLabTrace(sources *rebuild.Tree) *cobra.Command {
	c := &cobra.Command{Use: "trace DIR CHECK", Short: `Print every event of one check of the lab "service", "raft" or "store"`, Long: labTraceHelp, Args: cli.ExactArgs(2)}
	var seed uint32
	var raft ownRaft
	raft.addFlag(c)
	var debugging traceFlags
	debugging.addFlags(c.Flags())
	addLabSeed(c, &seed)
	printer := addLabOutput(c)
	c.RunE = cli.Run(func(c *cobra.Command, args []string) error {
		p, err := printer()
		if err != nil {
			return err
		}
		w, check, err := openLabRun(args[0], args[1], seed)
		if err != nil {
			return err
		}
		if w.Lab.Stages == nil {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf(`lab %s has no traces; use "holdfast lab explore"`, w.Lab.Name))
		}
		if err := raft.applyTo(w); err != nil {
			return err
		}
		return traceLab(c, p, sources, w, check, debugging)
	})
	return c
}

func traceLab(c *cobra.Command, p *cli.Printer, sources *rebuild.Tree, w *lab.Workspace, check lab.Check, f traceFlags) error {
	if err := f.validate(w); err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	ctx, cancel := cli.UntilSignal(cli.CommandContext(c))
	defer cancel()
	b, err := buildLab(ctx, c.ErrOrStderr(), sources, w)
	if err != nil {
		return err
	}
	defer b.Close()
	if w.Lab == lab.Store {
		return traceStore(ctx, p, b, check)
	}
	if w.Lab == lab.Service {
		return traceService(ctx, p, b, check)
	}
	b.KeepCalls = f.calls != ""
	r, err := replayLab(ctx, b, check)
	if err == nil {
		err = f.saveCalls(c.ErrOrStderr(), r)
	}
	if err != nil {
		return err
	}
	var text strings.Builder
	writeIndented(&text, "The scenario:\n", withoutHarms(r.Scenario))
	writeIndented(&text, "\nThe trace:\n", strings.Join(f.lines(r), "\n"))
	if r.Verdict == lab.Passed {
		return p.Print(r, "%s\n%s passed\n", &text, check.Name)
	}
	describeStageFailure(&text, &r)
	if err := p.Print(r, "%s", &text); err != nil {
		return err
	}
	return cli.ExitWith(cli.ExitNo, fmt.Errorf("%s did not pass", check.Name))
}
