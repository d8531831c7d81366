package kv

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
)

func newRollback() *cobra.Command {
	var f changeFlags
	var prefix bool
	var to int64
	cmd := &cobra.Command{
		Use:   "rollback KEY --to REV",
		Short: "Return a key, or all keys with a prefix, to an earlier revision",
		Long: `Return a key, or all keys with a prefix, to the state at an earlier revision. A key that
didn't exist then is deleted. The rollback is a new revision, so it can be rolled back too.` + changeHelp,
		Example: `  holdfast kv rollback /app/db/host --to 41
  holdfast kv rollback /app/ --prefix --to 41 --dry-run
  holdfast kv rollback /app/ --prefix --to 41 --max-deletes 5`,
		Args: cli.ExactArgs(1),
	}
	f.bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "roll back all keys that begin with KEY")
	cmd.Flags().Int64Var(&to, "to", 0, "the revision to return to (required)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		switch {
		case to < 1:
			return usage("--to needs a revision of 1 or more: holdfast kv history KEY lists revisions")
		case args[0] == "" && !prefix:
			return errEmptyKey
		case args[0] == "" && !f.all:
			return usage("the prefix is empty, so the rollback would cover every key in the store: pass a prefix, or --all")
		}
		scope := keyspace.Scope{Key: args[0], Prefix: prefix}
		t := target{scope: &scope, rollback: true, source: fmt.Sprintf("revision %d", to)}
		return f.run(cmd, t, func(ctx context.Context, s keyspace.Store) (*keyspace.Plan, error) {
			p, err := s.PlanRollback(ctx, scope, to, 0, f.leased)
			if err != nil || len(p.Changes)+len(p.Leased)+p.Unchanged > 0 {
				return p, err
			}
			if prefix {
				return nil, fmt.Errorf("no key begins with %s, now or at revision %d: check the prefix", keyspace.Text(args[0]), to)
			}
			return nil, fmt.Errorf("no such key, now or at revision %d: check the name, or pass --prefix", to)
		})
	})
	return cmd
}
