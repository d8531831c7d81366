package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newRollback() *cobra.Command {
	var f changeFlags
	var prefix bool
	var patterns patterns
	var to point
	var past archiveFlags
	cmd := &cobra.Command{
		Use:   "rollback KEY... --to POINT",
		Short: "Return keys, prefixes or a pattern to an earlier point",
		Long: `Return keys, prefixes or a pattern to the state at an earlier point. A key that
didn't exist then is deleted. The rollback is a new revision, so it can be rolled back too.
A time that is ambiguous or older than the history is refused, with the revisions to choose from.` +
			pointHelp + patternHelp + changeHelp,
		Example: `  holdfast kv rollback /app/db/host --to 41
  holdfast kv rollback /app/ --prefix --to "10m ago" --dry-run
  holdfast kv rollback /app/ /flags/ --prefix --to 41 --max-deletes 5
  holdfast kv rollback --pattern '/app/*/db/' --to 41
  holdfast kv rollback /app/ --prefix --to "7d ago" --archive /var/backups/archive`,
	}
	f.bind(cmd)
	patterns.bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "roll back all keys that begin with a KEY")
	cmd.Flags().BoolVar(&f.onlyMissing, "only-missing", false, "only restore deleted keys; don't change or delete any existing key")
	to.bind(cmd, "to", "the `POINT` to return to (required)")
	past.bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		keys, err := patterns.selection(args, prefix)
		switch {
		case to.isZero():
			return usage(`--to needs a revision of 1 or more, or a time such as "10m ago": holdfast kv history KEY lists both`)
		case err != nil:
			return err
		case !f.all && slices.ContainsFunc(keys, func(s changeset.Scope) bool { return importexport.FixedText(s) == "" }):
			return usage("the prefix is empty or only a wildcard, so the rollback could cover every key in the store: pass a prefix, or --all")
		}
		if err := past.open(cmd); err != nil {
			return err
		}
		return f.rollBack(cmd, keys, &to, &past)
	})
	return cmd
}

// rollbackSource is the state to which a rollback returns. It is zero for any other change.
type rollbackSource struct {
	revision int64
	chosen   string // says which revision a time of the cluster has selected, or is ""
}

// planLive plans a rollback to a point in the cluster's own history.
func (f *changeFlags) planLive(ctx context.Context, s changeset.Store, keys changeset.Selection, to *point) (*changeset.Plan, error) {
	f.source.revision = to.Revision
	if to.IsTime() {
		m, err := to.forWriting(ctx, s, keys)
		if err != nil {
			return nil, err
		}
		f.source, f.fixedPoint = rollbackSource{m.Latest, to.chosen(m.Latest, changeset.TimeText(m.Time))}, fmt.Sprintf("--to %d", m.Latest)
	}
	return s.PlanRollback(ctx, keys, f.source.revision, 0, f.leased)
}

func (f *changeFlags) rollBack(cmd *cobra.Command, keys changeset.Selection, to *point, past *archiveFlags) error {
	plan := func(ctx context.Context, s changeset.Store) (*changeset.Plan, error) {
		return f.planLive(ctx, s, keys, to)
	}
	if past.Reader != nil {
		entries, point, err := past.read(keys, to.target(), true)
		if err != nil {
			return err
		}
		if to.IsTime() {
			f.fixedPoint = past.flagsFor(point)
		}
		f.source.revision, f.archived.point = point.Revision, &point
		plan = func(ctx context.Context, s changeset.Store) (_ *changeset.Plan, err error) {
			if f.archived.authors, err = past.liveAuthors(ctx, s, keys, point); err != nil {
				return nil, err
			}
			return s.PlanRestore(ctx, keys, entries, f.leased)
		}
	}
	t := target{Target: importexport.Target{Keys: keys, Rollback: true}}
	return f.run(cmd, t, func(ctx context.Context, s changeset.Store) (*changeset.Plan, error) {
		p, err := plan(ctx, s)
		if err != nil {
			return nil, err
		}
		if f.remarks = emptyScopes(p, f.source.revision); len(f.remarks) == len(keys) {
			return nil, errors.New(strings.Join(f.remarks, "\n") + "\nTo restore deleted keys, pass a revision before the deletion.")
		}
		if f.onlyMissing {
			if kept := p.OnlyMissing(); len(kept) > 0 {
				f.remarks = append(f.remarks, "--only-missing keeps the newer value of "+count(len(kept), "key")+": "+nameKeys(kept))
			}
		}
		return p, nil
	})
}
