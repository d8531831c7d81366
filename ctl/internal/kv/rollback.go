package kv

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newRollback() *cobra.Command {
	var f changeFlags
	var prefix bool
	var to archive.Target
	var past archiveFlags
	cmd := &cobra.Command{
		Use:   "rollback KEY --to REV",
		Short: "Return a key, or all keys with a prefix, to an earlier revision",
		Long: `Return a key, or all keys with a prefix, to the state at an earlier revision. A key that
didn't exist then is deleted. The rollback is a new revision, so it can be rolled back too.` + changeHelp,
		Example: `  holdfast kv rollback /app/db/host --to 41
  holdfast kv rollback /app/ --prefix --to 41 --dry-run
  holdfast kv rollback /app/ --prefix --to 41 --max-deletes 5
  holdfast kv rollback /app/ --prefix --to-time "7d ago" --archive /var/backups/archive`,
		Args: cli.ExactArgs(1),
	}
	f.bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "roll back all keys that begin with KEY")
	cmd.Flags().Int64Var(&to.Revision, "to", 0, "the revision to return to (required, or --to-time)")
	cmd.Flags().Var((*archiveflag.Time)(&to.Time), "to-time", "with --archive: the time to return to: "+archiveflag.TimeForms)
	past.bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		switch {
		case to.Revision < 1 && to.Time == 0:
			return usage("--to needs a revision of 1 or more: holdfast kv history KEY lists revisions")
		case args[0] == "" && !prefix:
			return errEmptyKey
		case args[0] == "" && !f.all:
			return usage("the prefix is empty, so the rollback would cover every key in the store: pass a prefix, or --all")
		}
		if err := past.open(cmd); err != nil {
			return err
		}
		return f.rollBack(cmd, keyspace.Scope{Key: args[0], Prefix: prefix}, to, &past)
	})
	return cmd
}

func (f *changeFlags) rollBack(cmd *cobra.Command, scope keyspace.Scope, to archive.Target, past *archiveFlags) error {
	plan := func(ctx context.Context, s keyspace.Store) (*keyspace.Plan, error) {
		return s.PlanRollback(ctx, scope, to.Revision, 0, f.leased)
	}
	if past.Reader != nil {
		entries, point, err := past.read(scope, to, true)
		if err != nil {
			return err
		}
		to.Revision, f.archived.point = point.Revision, &point
		plan = func(ctx context.Context, s keyspace.Store) (_ *keyspace.Plan, err error) {
			if f.archived.authors, err = past.liveAuthors(ctx, s, scope, point); err != nil {
				return nil, err
			}
			return s.PlanImport(ctx, entries, &scope, f.leased)
		}
	}
	t := target{scope: &scope, rollback: true, source: fmt.Sprintf("revision %d", to.Revision)}
	return f.run(cmd, t, func(ctx context.Context, s keyspace.Store) (*keyspace.Plan, error) {
		p, err := plan(ctx, s)
		if err != nil || len(p.Changes)+len(p.Leased)+p.Unchanged > 0 {
			return p, err
		}
		if scope.Prefix {
			return nil, fmt.Errorf("no key begins with %s, now or at revision %d: check the prefix", keyspace.Text(scope.Key), to.Revision)
		}
		return nil, fmt.Errorf("no such key, now or at revision %d: check the name, or pass --prefix", to.Revision)
	})
}
