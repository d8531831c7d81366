package kv

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const copyHelp = `

NEW must not exist, unless you pass --overwrite. The command writes one transaction, which
fails rather than lose another client's concurrent write. If OLD has a lease, NEW gets the
same lease, and expires with it. The history of OLD stays under its old name.

To copy all keys with a prefix, run:
  holdfast kv export /old/ | holdfast kv import - --prefix /new/`

// copier is "kv cp" or "kv mv". A pipe of get and put can't replace these commands: put would store an empty value
// after a failed get, and a following del would lose a concurrent write.
type copier struct {
	conn.ClientFlags
	keyspace.Copy
}

func newCopy() *cobra.Command {
	return (&copier{}).command("cp", "Copy a key's value to a new key")
}

func newMove() *cobra.Command {
	return (&copier{Copy: keyspace.Copy{Move: true}}).command("mv", "Rename a key atomically")
}

func (c *copier) command(name, short string) *cobra.Command {
	cmd := &cobra.Command{
		Use:     name + " OLD NEW",
		Short:   short,
		Long:    short + "." + copyHelp,
		Example: "  holdfast kv " + name + " /app/db/host /app/db/primary",
		Args:    cli.ExactArgs(2),
		RunE:    cli.Run(c.run),
	}
	c.Bind(cmd)
	cmd.Flags().BoolVar(&c.Overwrite, "overwrite", false, "replace the value and the lease of NEW, if that key exists")
	return cmd
}

func (c *copier) run(cmd *cobra.Command, args []string) error {
	c.From, c.To = args[0], args[1]
	out, err := cli.NewPrinter(cmd.OutOrStdout(), c.Output)
	switch {
	case err != nil:
		return err
	case c.From == "" || c.To == "":
		return usage("OLD or NEW is empty: pass the names of two keys")
	case c.From == c.To:
		return usage("OLD and NEW are the same key: pass the names of two keys")
	}
	return withStore(cmd, &c.Flags, func(ctx context.Context, s keyspace.Store) error {
		revision, err := s.Copy(ctx, c.Copy)
		if errors.As(err, new(*keyspace.ConflictError)) {
			return fmt.Errorf("%w; nothing was written: run the command again", err)
		}
		if err != nil {
			return err
		}
		return out.Print(map[string]int64{"revision": revision}, "OK revision %d\n", revision)
	})
}
