package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const changeHelp = `

All changes are one transaction. The command fails if another client has changed a selected
key in the meantime, even a key that needed no change; the error says whether anything was
written. A transaction that exceeds the server's --max-txn-ops (128 by default) or
--max-request-bytes (1.5 MiB) is refused unless you pass --in-steps. Steps are not atomic:
clients can see the states between them, a failure leaves the earlier steps written, and two
commands that run at once can both succeed with a mix of their keys.

The command names the keys and asks first if it would delete over half of the keys under a
prefix, if the prefix is only "/", if the prefix ends inside a name, as /prod does in
/production/x, or if an imported name or value includes the text of a deleted key.
Without a terminal it refuses such a change, unless you pass --yes or --max-deletes.
After deleting keys, it names them. It also prints the command that undoes the change, if a
command line can list the changed keys.

Keys with a lease are left alone unless you pass --leased. Then an existing key keeps its
current lease, and a created key gets none. A key that has gained a lease would still expire,
so the command then needs confirmation or --yes.`

// changeFlags are the flags of the commands that write.
type changeFlags struct {
	conn.ClientFlags
	dryRun, steps, leased, all, yes bool
	onlyMissing                     bool // of a rollback
	maxDeletes                      uint
	archived                        archived       // set by the time the plan is made
	source                          rollbackSource // likewise
	remarks                         []string       // likewise; warnings that need no confirmation
	fixedPoint                      string         // the flags that replace a time when the command is repeated
}

func (f *changeFlags) bind(cmd *cobra.Command) {
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the changes as a diff, and write nothing")
	cmd.Flags().BoolVar(&f.steps, "in-steps", false, "accept several transactions if one is too large; the change is then not atomic")
	cmd.Flags().BoolVar(&f.leased, "leased", false, "also change keys that have or had a lease")
	cmd.Flags().BoolVar(&f.all, "all", false, "accept the empty prefix or \"/\", which can delete any key in the store")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "accept a change that looks like a mistake")
	cmd.Flags().UintVar(&f.maxDeletes, "max-deletes", 0, "write nothing if more than `N` keys would be deleted (default: no limit)")
}

// run makes a plan, and prints or applies it.
func (f *changeFlags) run(cmd *cobra.Command, t target, plan func(context.Context, changeset.Store) (*changeset.Plan, error)) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	return withStore(cmd, &f.Flags, func(ctx context.Context, s changeset.Store) error {
		status := cli.NewStatusLine(cmd.ErrOrStderr())
		status.Show("reading keys", false)
		p, err := plan(ctx, s)
		status.Clear()
		if f.source.chosen != "" {
			fmt.Fprintln(cmd.ErrOrStderr(), f.source.chosen)
		}
		if err != nil {
			return &applyError{err: err, fixedPoint: f.fixedPoint}
		}
		if t.Rollback {
			t.Source = fmt.Sprintf("revision %d", f.source.revision)
		}
		hazards := t.Hazards(p, f.all)
		r := report{plan: p, to: f.source.revision, archived: f.archived, dryRun: f.dryRun, steps: f.steps, warnings: slices.Concat(f.remarks, hazards)}
		for _, warning := range r.warnings {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s\n", warning)
		}
		warnOfLeases(cmd.ErrOrStderr(), p.Expiring, t.Source)
		if r.err = f.guard(cmd, t, p, hazards); r.err == nil && !f.dryRun {
			r.Result, r.err = f.apply(ctx, s, p, status)
			r.undo = f.undoCommand(cmd, r)
		}
		if n := len(r.Overwritten); n > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: another client has already changed %s that this command wrote: %s\n", count(n, "key"), nameKeys(r.Overwritten))
		}
		err = r.print(out)
		if r.err == nil {
			return err
		}
		return &applyError{r.err, r.Result, p, r.undo, f.fixedPoint}
	})
}

// warnOfLeases names the keys that have a lease, although they have none in the source.
func warnOfLeases(w io.Writer, keys []string, source string) {
	if len(keys) > 0 {
		fmt.Fprintf(w, "Warning: %s will expire with a lease that %s doesn't have: %s\n",
			count(len(keys), "key"), source, nameKeys(keys))
	}
}

func (f *changeFlags) apply(ctx context.Context, s changeset.Store, p *changeset.Plan, status *cli.StatusLine) (changeset.Result, error) {
	untilSignal, stop := cli.UntilSignal(ctx) // so that Ctrl-C still reports what was written
	defer stop()
	status.Show("checking and writing "+count(len(p.Changes), "key"), false)
	result, err := s.Apply(untilSignal, p, changeset.ApplyOptions{Steps: f.steps, Progress: func(done, total int) {
		status.Show(fmt.Sprintf("wrote %d of %d keys", done, total), false)
	}})
	status.Clear()
	if errors.Is(err, context.Canceled) && ctx.Err() == nil {
		err = errors.New("interrupted by a signal")
	}
	return result, err
}

// applyError adds the completed writes and the next step to an error.
type applyError struct {
	err error
	changeset.Result
	plan *changeset.Plan // nil if planning failed
	undo string          // the command that restores deleted keys, if any

	fixedPoint string // as in changeFlags
}

func (e *applyError) Unwrap() error { return e.err }

func (e *applyError) Error() string {
	lines := append([]string{e.err.Error()}, e.written()...)
	if next := e.nextStep(); next != "" {
		lines = append(lines, next)
	}
	if e.undo != "" {
		lines = append(lines, "To undo what was written: "+e.undo)
	}
	return strings.Join(lines, "\n")
}

// written says which changes are in effect.
func (e *applyError) written() (lines []string) {
	unknown, isUnknown := errors.AsType[*changeset.UnknownError](e.err)
	switch {
	case e.Applied > 0 && e.Applied == len(e.plan.Changes):
		lines = append(lines, fmt.Sprintf("All changes (%v) were written by revision %d. The state before is revision %d.",
			tallyOf(e.plan.Changes), e.Revision, report{plan: e.plan, Result: e.Result}.before()))
	case e.Applied > 0:
		lines = append(lines, fmt.Sprintf("The first %d of %d keys, up to %s, were written by revision %d. The state before is revision %d.",
			e.Applied, len(e.plan.Changes), changeset.Text(e.plan.Changes[e.Applied-1].Key), e.Revision, e.plan.Revision))
	case !isUnknown:
		lines = append(lines, "Nothing was written.")
	}
	if isUnknown && e.Applied+unknown.Changes < len(e.plan.Changes) {
		lines = append(lines, "The steps with the last "+count(len(e.plan.Changes)-e.Applied-unknown.Changes, "key")+" were not sent.")
	}
	return lines
}

// nextStep returns the advice, or "".
func (e *applyError) nextStep() (advice string) {
	large, isLarge := errors.AsType[*changeset.TooLargeError](e.err)
	switch {
	case errors.As(e.err, new(*changeset.UnknownError)):
		advice = "Run the command with --dry-run to see what remains. Repeating the command is safe."
	case isLarge && large.Key == "":
		advice = "Pass --in-steps to accept several transactions, or raise the server's limit."
	case isLarge:
		advice = "Make the value smaller, or raise the server's limit."
	case isConflict(e.err), e.Applied > 0 && e.Applied == len(e.plan.Changes):
		advice = "Review the current differences with --dry-run, then repeat the command."
	case e.Applied > 0:
		advice = "Repeat the command to write the other keys."
	}
	if e.fixedPoint != "" { // a time such as "10m ago" has moved
		return strings.TrimSpace("To return to the same point, replace the time with " + e.fixedPoint + " from now on. " + advice)
	}
	return advice
}

func isConflict(err error) bool {
	return errors.As(err, new(*changeset.ConflictError)) || errors.As(err, new(*changeset.MixedError))
}
