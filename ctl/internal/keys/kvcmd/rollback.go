package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newRollback() *cobra.Command {
	var f changeFlags
	var prefix bool
	var patterns patterns
	var to archive.Target
	var past archiveFlags
	cmd := &cobra.Command{
		Use:   "rollback KEY... --to REV",
		Short: "Return keys, prefixes or a pattern to an earlier revision",
		Long: `Return keys, prefixes or a pattern to the state at an earlier revision. A key that
didn't exist then is deleted. The rollback is a new revision, so it can be rolled back too.` + patternHelp + changeHelp,
		Example: `  holdfast kv rollback /app/db/host --to 41
  holdfast kv rollback /app/ --prefix --to 41 --dry-run
  holdfast kv rollback /app/ /flags/ --prefix --to 41 --max-deletes 5
  holdfast kv rollback --pattern '/app/*/db/' --to 41
  holdfast kv rollback /app/ --prefix --to-time "7d ago" --archive /var/backups/archive`,
	}
	f.bind(cmd)
	patterns.bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "roll back all keys that begin with a KEY")
	cmd.Flags().BoolVar(&f.onlyMissing, "only-missing", false, "only restore deleted keys; don't change or delete any existing key")
	cmd.Flags().Int64Var(&to.Revision, "to", 0, "the revision to return to (required, or --to-time)")
	cmd.Flags().Var((*archiveflag.Time)(&to.Time), "to-time", "with --archive: the time to return to: "+archiveflag.TimeForms)
	past.bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		keys, err := patterns.selection(args, prefix)
		switch {
		case to.Revision < 1 && to.Time == 0:
			return usage("--to needs a revision of 1 or more: holdfast kv history KEY lists revisions")
		case err != nil:
			return err
		case !f.all && slices.ContainsFunc(keys, func(s changeset.Scope) bool { return importexport.FixedText(s) == "" }):
			return usage("the prefix is empty or only a wildcard, so the rollback could cover every key in the store: pass a prefix, or --all")
		}
		if err := past.open(cmd); err != nil {
			return err
		}
		return f.rollBack(cmd, keys, to, &past)
	})
	return cmd
}

func (f *changeFlags) rollBack(cmd *cobra.Command, keys changeset.Selection, to archive.Target, past *archiveFlags) error {
	plan := func(ctx context.Context, s changeset.Store) (*changeset.Plan, error) {
		return s.PlanRollback(ctx, keys, to.Revision, 0, f.leased)
	}
	if past.Reader != nil {
		entries, point, err := past.read(keys, to, true)
		if err != nil {
			return err
		}
		if to.Time != 0 {
			f.fixedPoint = past.flagsFor(point)
		}
		to.Revision, f.archived.point = point.Revision, &point
		plan = func(ctx context.Context, s changeset.Store) (_ *changeset.Plan, err error) {
			if f.archived.authors, err = past.liveAuthors(ctx, s, keys, point); err != nil {
				return nil, err
			}
			return s.PlanRestore(ctx, keys, entries, f.leased)
		}
	}
	t := target{Target: importexport.Target{Keys: keys, Rollback: true, Source: fmt.Sprintf("revision %d", to.Revision)}}
	return f.run(cmd, t, func(ctx context.Context, s changeset.Store) (*changeset.Plan, error) {
		p, err := plan(ctx, s)
		if err != nil {
			return nil, err
		}
		if f.remarks = emptyScopes(p, to.Revision); len(f.remarks) == len(keys) {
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
