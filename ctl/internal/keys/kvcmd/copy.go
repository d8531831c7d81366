package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const copyHelp = `

NEW must not exist, unless you pass --overwrite. The command writes one transaction, which
fails rather than lose another client's concurrent write. If OLD has a lease, NEW gets the
same lease, and expires with it. The history of OLD stays under its old name.

OLD and NEW are whole keys, not folders: NEW can end with a slash only if OLD does.

To copy all keys with a prefix, except those with a lease, run:
  holdfast kv export /old/ | holdfast kv import - --prefix /new/
To rename a prefix, stop its writers, copy the keys, check the copy, and then run:
  holdfast del /old/ --prefix`

// copier is "kv cp" or "kv mv". A pipe of get and put can't replace these commands: put would store an empty value
// after a failed get, and a following del would lose a concurrent write.
type copier struct {
	conn.ClientFlags
	changeset.Copy
}

func newCopy() *cobra.Command {
	return (&copier{}).command("cp", "Copy a key's value to a new key")
}

func newMove() *cobra.Command {
	return (&copier{Copy: changeset.Copy{Move: true}}).command("mv", "Rename a key atomically")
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
	case strings.HasSuffix(c.To, "/") && !strings.HasSuffix(c.From, "/"):
		return c.refuseFolder(cmd)
	}
	return withStore(cmd, &c.Flags, func(ctx context.Context, s changeset.Store) error {
		revision, lease, err := s.Copy(ctx, c.Copy)
		if errors.As(err, new(*changeset.ConflictError)) {
			return fmt.Errorf("%w; nothing was written: run the command again", err)
		}
		if err != nil {
			return err
		}
		if lease != 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "The key %s got the lease %v from %s, so the key is deleted when that lease ends.\n",
				changeset.Text(c.To), cli.LeaseID(lease), changeset.Text(c.From))
		}
		return out.Print(map[string]int64{"revision": revision}, "OK revision %d\n", revision)
	})
}

// refuseFolder names the command line that does what a shell's cp or mv does with a folder as the destination.
func (c *copier) refuseFolder(cmd *cobra.Command) error {
	const condition = "NEW ends with a slash, but must be the whole name of a key"
	inside := c.To + c.From[strings.LastIndex(c.From, "/")+1:]
	if inside == c.From {
		return usage("%s, and OLD is already below NEW: pass another name", condition)
	}
	if err := c.Discover(cmd.Context()); err != nil { // the advice names the endpoints
		return err
	}
	var flags []string
	if c.Overwrite {
		flags = append(flags, "--overwrite")
	}
	return usage("%s; for a key below NEW, run:\n  %s", condition, safeguard.CommandLine(cmd, &c.Flags, "kv "+cmd.Name(), []string{c.From, inside}, flags))
}
