package kv

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func newDiff() *cobra.Command {
	var f conn.ClientFlags
	var from, to int64
	cmd := &cobra.Command{
		Use:   "diff PREFIX --from REV",
		Short: "Compare the keys with a prefix at two revisions",
		Long: `Compare the keys with a prefix at two revisions, and print a line diff of each value that
differs. A long line is shortened to its changes and the text around them. Binary values are
compared as hex dumps. With -o json, each key is one line with both values in full.`,
		Example: `  holdfast kv diff /app/ --from 41
  holdfast kv diff /app/ --from 41 --to 57 -o json`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().Int64Var(&from, "from", 0, "the revision to compare from (required)")
	cmd.Flags().Int64Var(&to, "to", 0, "the revision to compare to (0: the latest)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		switch {
		case err != nil:
			return err
		case from < 1:
			return usage("--from needs a revision of 1 or more: holdfast kv history KEY lists revisions")
		case to < 0:
			return usage("--to must not be negative")
		}
		return withStore(cmd, &f.Flags, func(ctx context.Context, s keyspace.Store) error {
			changes := tally{}
			to, err := s.Diff(ctx, keyspace.Scope{Key: args[0], Prefix: true}, from, to, func(c keyspace.Change) error {
				if changes[c.Kind()]++; out.JSON {
					return out.Print(changeObject(c), "")
				}
				return printChange(out.W, c)
			})
			if err == nil && !out.JSON {
				_, err = fmt.Fprintf(out.W, "From revision %d to %d: %v.\n", from, to, changes)
			}
			return err
		})
	})
	return cmd
}
