// Package historycmd provides "holdfast history", which checks a recorded history for linearizability.
package historycmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	lin "github.com/holdfast-db/holdfast/linearizability"
	"github.com/holdfast-db/holdfast/linearizability/historycmd/internal/historyfile"
)

const historyCheckHelp = `Check whether a recorded history of client operations is linearizable. FILE is either
Holdfast's NDJSON, as torture writes it, or a Jepsen history of registers: history.edn,
its JSON equivalent, history.txt or jepsen.log. The format is recognized from the content.
With "-", the history is read from stdin. The size limit is 256 MiB. docs/lab/history.md
describes the formats.

A violation is explained on stdout and drawn in an HTML file, using Porcupine.

Exit codes: 0 linearizable, 11 violated, 12 undecided (a time or memory limit was
reached, the history lacks evidence, or the verdict depends on --failed-cas), 65 the input
is empty, malformed or too large, 1 a file could not be read or written.`

const historyExample = `  # a Jepsen history; a violation is drawn in history.edn.html
  holdfast history check store/latest/history.edn

  # a compressed history, with the result as JSON
  gunzip -c run.ndjson.gz | holdfast history check - -o json`

// historyBytesMax bounds the input, which is held in memory.
const historyBytesMax = 256 << 20

// The exit codes are the same as those of "holdfast sim".
const exitViolated, exitUndecided = 11, 12

type historyFlags struct {
	output          string
	report          string
	ignoreRevisions bool
	failedCAS       string
	initialValue    string
	limits          limits
}

// NewCommand returns "holdfast history".
func NewCommand() *cobra.Command {
	f := &historyFlags{}
	check := &cobra.Command{
		Use: "check FILE", Short: "Check a recorded history for linearizability", Long: historyCheckHelp, Example: historyExample,
		Args: cli.ExactArgs(1),
		RunE: cli.Run(func(c *cobra.Command, args []string) error { return f.run(c, args[0]) }),
	}
	fs := check.Flags()
	fs.StringVarP(&f.output, "output", "o", "text", "text or json")
	fs.StringVar(&f.report, "report", ".", `directory for the visualization of a violation; if set, any other result is also drawn ("": draw nothing)`)
	fs.BoolVar(&f.ignoreRevisions, "ignore-revisions", false, "check keys and values only, even if the history has revisions or versions")
	fs.StringVar(&f.failedCAS, "failed-cas", "", "what a :fail :cas without an error means in a Jepsen history: no-effect, as in Knossos, or mismatch (the register held another value); unset: check both")
	fs.StringVar(&f.initialValue, "initial-value", "nil", "the value with which each register of a Jepsen history starts: an integer, a string in double quotes, or nil")
	fs.DurationVar(&f.limits.time, "timeout", time.Minute, "stop the check after this long")
	fs.Uint32Var(&f.limits.mebibytes, "max-memory", 2048, "stop the check when its heap exceeds this many MiB")
	c := &cobra.Command{
		Use: "history", Short: "Check recorded client histories", Example: historyExample,
		Args: cobra.NoArgs,
		// A script that omits "check" must not see the exit code of a linearizable history.
		RunE: func(c *cobra.Command, _ []string) error {
			return fmt.Errorf("a subcommand is required; usage: %s", check.UseLine())
		},
	}
	c.AddCommand(check)
	return c
}

func (f *historyFlags) run(c *cobra.Command, path string) error {
	switch {
	case f.output != "text" && f.output != "json":
		return cli.ExitWith(cli.ExitUsage, errors.New("--output must be text or json"))
	case f.limits.time <= 0 || f.limits.mebibytes == 0:
		return cli.ExitWith(cli.ExitUsage, errors.New("--timeout and --max-memory must be positive"))
	case f.failedCAS != "" && f.failedCAS != casNoEffect && f.failedCAS != casMismatch:
		return cli.ExitWith(cli.ExitUsage, errors.New("--failed-cas must be no-effect or mismatch"))
	}
	initial, err := historyfile.ParseValue(f.initialValue)
	if err != nil {
		return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--initial-value: %w", err))
	}
	name := path
	if path == "-" {
		name = "stdin"
	}
	shown := cli.Visible(name)
	content, err := readHistory(c, path)
	if err != nil {
		return fmt.Errorf("%s: %w", shown, err)
	}
	status := cli.NewStatusLine(c.ErrOrStderr())
	r, stopped := supervise(cli.CommandContext(c), f.limits, status, "checking "+shown, func(ctx context.Context) checkedHistory {
		return f.check(ctx, content, initial)
	})
	if r.err != nil {
		return cli.ExitWith(cli.ExitData, fmt.Errorf("%s: %s", shown, cli.Visible(r.err.Error())))
	}
	if stopped != nil {
		r = checkedHistory{file: &historyfile.File{History: &lin.History{}}, history: &lin.History{}, report: &lin.Report{Verdicts: []lin.Verdict{{Check: "limits", Result: lin.Unknown, Reason: stopped.Error()}}}}
	}
	result := r.summary(name)
	var drawErr error
	if f.report != "" && stopped == nil && (result.Verdict == verdictViolated || c.Flags().Changed("report")) {
		status.Show("drawing "+shown, false)
		result.Report, drawErr = r.draw(filepath.Join(f.report, filepath.Base(name)+".html"))
		status.Clear()
	}
	if err := result.print(c.OutOrStdout(), f.output, &r); err != nil {
		return err
	}
	return result.exit(drawErr)
}

// readHistory reads a file, or stdin for "-".
func readHistory(c *cobra.Command, path string) (content []byte, err error) {
	in := c.InOrStdin()
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, withoutPath(err)
		}
		defer file.Close()
		in = file
	}
	if content, err = io.ReadAll(io.LimitReader(in, historyBytesMax+1)); err != nil {
		return nil, withoutPath(err)
	}
	if len(content) > historyBytesMax {
		return nil, cli.ExitWith(cli.ExitData, fmt.Errorf("the history exceeds the limit of %d MiB; record a shorter run", historyBytesMax>>20))
	}
	return content, nil
}

// withoutPath drops the file name from an error, for a caller that prints the name escaped.
func withoutPath(err error) error {
	if pathErr, ok := errors.AsType[*os.PathError](err); ok {
		return pathErr.Err
	}
	return err
}

// draw writes Porcupine's visualization and returns its path.
func (r *checkedHistory) draw(path string) (string, error) {
	var page bytes.Buffer
	var err error
	if r.report.Result() == lin.Violated {
		err = lin.Render(&page, r.history, r.report)
	} else {
		err = lin.RenderKeys(&page, r.history)
	}
	if err == nil {
		err = durable.MkdirAll(filepath.Dir(path), 0o755)
	}
	if err == nil {
		err = durable.WriteFile(path, page.Bytes(), 0o644)
	}
	if err != nil {
		return "", fmt.Errorf("cannot write %s: %w; choose another directory with --report", cli.Visible(path), withoutPath(err))
	}
	return path, nil
}

// exit returns the command's error. A failure to draw never hides the exit code of a failed check.
func (s *historySummary) exit(drawErr error) error {
	switch s.Verdict {
	case verdictViolated:
		return cli.ExitWith(exitViolated, errors.Join(fmt.Errorf("%s is not linearizable", cli.Visible(s.File)), drawErr))
	case verdictUndecided:
		return cli.ExitWith(exitUndecided, errors.Join(fmt.Errorf("%s could not be decided", cli.Visible(s.File)), drawErr))
	}
	return drawErr
}
