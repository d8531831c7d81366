package kv

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const changeHelp = `

All changes are one transaction, which writes nothing if another client has changed one of
those keys in the meantime. A transaction that exceeds the server's --max-txn-ops (128 by
default) or --max-request-bytes (1.5 MiB) is refused unless you pass --in-steps.

The command names the keys and asks first if it would delete over half of the keys under a
prefix, if the prefix is only "/", if the prefix ends inside a name, as /prod does in
/production/x, or if an imported name or value includes the text of a deleted key.
Without a terminal it warns and continues, so give scripts --max-deletes.
After deleting keys, it names them and prints the command that undoes the change.

Keys with a lease are left alone unless you pass --leased. Then an existing key keeps its
current lease, and a created key gets none.`

// changeFlags are the flags of the commands that write.
type changeFlags struct {
	conn.ClientFlags
	dryRun, steps, leased, all, yes bool
	onlyMissing                     bool // of a rollback
	maxDeletes                      uint
	archived                        archived // set by the time the plan is made
	remarks                         []string // likewise; warnings that need no confirmation
}

func (f *changeFlags) bind(cmd *cobra.Command) {
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "print the changes as a diff, and write nothing")
	cmd.Flags().BoolVar(&f.steps, "in-steps", false, "accept several transactions if one is too large; clients can see the states between them")
	cmd.Flags().BoolVar(&f.leased, "leased", false, "also change keys that have or had a lease")
	cmd.Flags().BoolVar(&f.all, "all", false, "accept the empty prefix or \"/\", which can delete any key in the store")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "don't ask for confirmation at a terminal")
	cmd.Flags().UintVar(&f.maxDeletes, "max-deletes", 0, "write nothing if more than `N` keys would be deleted (default: no limit)")
}

// run makes a plan, and prints or applies it.
func (f *changeFlags) run(cmd *cobra.Command, t target, plan func(context.Context, keyspace.Store) (*keyspace.Plan, error)) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	return withStore(cmd, &f.Flags, func(ctx context.Context, s keyspace.Store) error {
		status := cli.NewStatusLine(cmd.ErrOrStderr())
		status.Show("reading keys", false)
		p, err := plan(ctx, s)
		if status.Clear(); err != nil {
			return &applyError{err: err}
		}
		hazards := t.hazards(p, f.all)
		r := report{plan: p, archived: f.archived, dryRun: f.dryRun, steps: f.steps, warnings: slices.Concat(f.remarks, hazards)}
		for _, warning := range r.warnings {
			fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s\n", warning)
		}
		if r.err = f.guard(cmd, t, p, hazards); r.err == nil && !f.dryRun {
			r.Result, r.err = f.apply(ctx, s, p, status)
			r.undo = f.undoCommand(cmd, t.keys, r.sent(), r.before())
		}
		if err := r.print(out); r.err == nil {
			return err
		}
		return &applyError{r.err, r.Result, p, r.undo}
	})
}

func (f *changeFlags) apply(ctx context.Context, s keyspace.Store, p *keyspace.Plan, status *cli.StatusLine) (keyspace.Result, error) {
	untilSignal, stop := cli.UntilSignal(ctx) // so that Ctrl-C still reports what was written
	defer stop()
	status.Show("checking and writing "+count(len(p.Changes), "key"), false)
	result, err := s.Apply(untilSignal, p, keyspace.ApplyOptions{Steps: f.steps, Progress: func(done, total int) {
		status.Show(fmt.Sprintf("wrote %d of %d keys", done, total), false)
	}})
	if status.Clear(); errors.Is(err, context.Canceled) && ctx.Err() == nil {
		err = errors.New("interrupted by a signal")
	}
	return result, err
}

// applyError adds to an error what was written, and the next step.
type applyError struct {
	err error
	keyspace.Result
	plan *keyspace.Plan // nil if planning failed
	undo string         // the command that restores deleted keys, if any
}

func (e *applyError) Unwrap() error { return e.err }

func (e *applyError) Error() string {
	var (
		unknown  *keyspace.UnknownError
		large    *keyspace.TooLargeError
		conflict *keyspace.ConflictError
	)
	lines := []string{e.err.Error()}
	if errors.As(e.err, &unknown); e.Applied > 0 {
		lines = append(lines, fmt.Sprintf("The first %d of %d keys, up to %s, were written by revision %d. The state before is revision %d.",
			e.Applied, len(e.plan.Changes), keyspace.Text(e.plan.Changes[e.Applied-1].Key), e.Revision, e.plan.Revision))
	} else if unknown == nil {
		lines = append(lines, "Nothing was written.")
	}
	switch {
	case unknown != nil:
		if rest := len(e.plan.Changes) - e.Applied - unknown.Changes; rest > 0 {
			lines = append(lines, "The steps with the last "+count(rest, "key")+" were not sent.")
		}
		lines = append(lines, "Run the command with --dry-run to see what remains. Repeating the command is safe.")
	case errors.As(e.err, &large) && large.Key == "":
		lines = append(lines, "Pass --in-steps to accept several transactions, or raise the server's limit.")
	case large != nil:
		lines = append(lines, "Make the value smaller, or raise the server's limit.")
	case errors.As(e.err, &conflict):
		lines = append(lines, "Review the current differences with --dry-run, then repeat the command.")
	case e.Applied > 0:
		lines = append(lines, "Repeat the command to write the other keys.")
	}
	if e.undo != "" {
		lines = append(lines, "To undo what was written: "+e.undo)
	}
	return strings.Join(lines, "\n")
}
