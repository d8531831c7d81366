package keycmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const delHelp = `Delete a key, or all keys with a prefix, in one atomic request.

At a terminal, the command asks first if the prefix is empty or only "/", or if the prefix
ends inside a name, as /prod does in /production/x. Without a terminal it refuses such a
prefix, unless you pass --yes or --max-deletes, which needs the permission to read the keys.

The command that undoes the deletion is printed on standard error, and works until the
history is compacted. That command keeps any newer value. Keys that had a lease are restored
only if you add --leased, and then never expire.`

type delFlags struct {
	conn.ClientFlags
	scope      changeset.Scope
	yes        bool
	dryRun     bool
	maxDeletes uint64
	limited    bool // --max-deletes was given
}

func newDel() *cobra.Command {
	var f delFlags
	cmd := &cobra.Command{
		Use:   "del KEY",
		Short: "Delete a key, or all keys with a prefix",
		Long:  delHelp,
		Example: `  holdfast del greeting
  holdfast del --prefix /services/ --dry-run
  holdfast del --prefix /services/ --max-deletes 20`,
		Args: oneKey,
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.scope.Prefix, "prefix", false, "delete all keys that begin with KEY")
	cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "list the keys, and delete nothing; needs the permission to read")
	cmd.Flags().BoolVarP(&f.yes, "yes", "y", false, "accept a prefix that looks like a mistake")
	cmd.Flags().Uint64Var(&f.maxDeletes, "max-deletes", 0, "delete nothing if more than `N` keys would be deleted (default: no limit)")
	return cmd
}

// deletion is the result of del.
type deletion struct {
	Deleted  int64  `json:"deleted"`
	Revision int64  `json:"revision"`
	Undo     string `json:"undo,omitempty"`
}

// previewCommand is the advice for a pattern. It deletes nothing, because a prefix can have more keys than the pattern.
const previewCommand = "del --prefix %s --dry-run"

func (f *delFlags) run(cmd *cobra.Command, args []string) error {
	f.scope.Key, f.limited = args[0], cmd.Flags().Changed("max-deletes")
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	if err := f.confirm(cmd, config); err != nil {
		return err
	}
	if f.dryRun {
		return explainWildcard(f.preview(cmd.Context(), config, out), f.scope.Key, previewCommand)
	}
	return f.WithConfig(cmd.Context(), config, func(ctx context.Context, c *clientv3.Client) error {
		d, err := f.delete(ctx, c)
		if err != nil {
			return err
		}
		if d.Deleted > 0 {
			d.Undo = f.undoCommand(cmd, d.Revision-1)
		}
		switch err := out.Print(d, "deleted %d\n", d.Deleted); {
		case err != nil:
			return err
		case d.Deleted == 0:
			err := notFound(ctx, c, f.scope.Key, "to delete them all, run holdfast del --prefix %s")
			return explainWildcard(err, f.scope.Key, previewCommand)
		case !out.JSON:
			fmt.Fprintln(cmd.ErrOrStderr(), "To undo (add --leased for keys that had a lease):", d.Undo)
		}
		return nil
	})
}

// countAttempts bounds how often a deletion with --max-deletes starts again because another client created a key.
const countAttempts = 10

func (f *delFlags) delete(ctx context.Context, c clientv3.KV) (deletion, error) {
	key, end := f.scope.Bounds()
	if !f.limited || !f.scope.Prefix && f.maxDeletes > 0 {
		resp, err := c.Delete(ctx, key, clientv3.WithRange(end))
		if err != nil {
			return deletion{}, err
		}
		return deletion{Deleted: resp.Deleted, Revision: resp.Header.Revision}, nil
	}
	for range countAttempts {
		counted, err := f.count(ctx, c)
		if err != nil {
			return deletion{}, err
		}
		noNewKey := clientv3.Compare(clientv3.CreateRevision(key), "<", counted.Header.Revision+1).WithRange(end)
		resp, err := c.Txn(ctx).If(noNewKey).Then(clientv3.OpDelete(key, clientv3.WithRange(end))).Commit()
		if err != nil {
			return deletion{}, err
		}
		if resp.Succeeded {
			return deletion{Deleted: resp.Responses[0].GetResponseDeleteRange().Deleted, Revision: resp.Header.Revision}, nil
		}
	}
	return deletion{}, errors.New("nothing was deleted, because other clients keep creating keys with the prefix: stop those clients, or omit --max-deletes")
}

func (f *delFlags) undoCommand(cmd *cobra.Command, before int64) string {
	flags := []string{"--to", strconv.FormatInt(before, 10), "--only-missing"}
	if f.scope.Prefix {
		flags = append(flags, "--prefix", "--in-steps") // the size of the deleted values is unknown
		if safeguard.IsRoot(f.scope.Key) {
			flags = append(flags, "--all")
		}
	}
	return safeguard.RollbackCommand(cmd, &f.Flags, []string{f.scope.Key}, flags)
}
