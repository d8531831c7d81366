package kv

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// diff is the command "kv diff".
type diff struct {
	conn.ClientFlags
	archive  archiveFlags
	from, to archive.Target

	out     *cli.Printer
	authors authors
	changes tally
	empty   bool // the prefix has no keys at the first revision; valid only if there are no changes
}

func newDiff() *cobra.Command {
	d := diff{changes: tally{}}
	cmd := &cobra.Command{
		Use:   "diff PREFIX --from REV",
		Short: "Compare the keys with a prefix at two revisions",
		Long: `Compare the keys with a prefix at two revisions, and print a line diff of each value that
differs. A long line is shortened to its changes and the text around them. Binary values are
compared as hex dumps. With -o json, each key is one line with both values in full.

With --archive, each key also has the time and user of its last change. The cluster is then
needed only to compare with the latest revision.`,
		Example: `  holdfast kv diff /app/ --from 41
  holdfast kv diff /app/ --from 41 --to 57 -o json
  holdfast kv diff /app/ --from-time "7d ago" --archive /var/backups/archive`,
		Args: cli.ExactArgs(1),
	}
	d.Bind(cmd)
	d.archive.bind(cmd)
	cmd.Flags().Int64Var(&d.from.Revision, "from", 0, "the revision to compare from (required, or --from-time)")
	cmd.Flags().Int64Var(&d.to.Revision, "to", 0, "the revision to compare to (0: the latest)")
	cmd.Flags().Var((*archiveflag.Time)(&d.from.Time), "from-time", "with --archive: the time to compare from: "+archiveflag.TimeForms)
	cmd.Flags().Var((*archiveflag.Time)(&d.to.Time), "to-time", "with --archive: the time to compare to")
	cmd.RunE = cli.Run(d.run)
	return cmd
}

func (d *diff) run(cmd *cobra.Command, args []string) (err error) {
	d.out, err = cli.NewPrinter(cmd.OutOrStdout(), d.Output)
	switch {
	case err != nil:
		return err
	case d.from.Revision < 1 && d.from.Time == 0:
		return usage("--from needs a revision of 1 or more: holdfast kv history KEY lists revisions")
	case d.to.Revision < 0:
		return usage("--to must not be negative")
	}
	if err := d.archive.open(cmd); err != nil {
		return err
	}
	scope, from, to := keyspace.Scope{Key: args[0], Prefix: true}, d.from.Revision, d.to.Revision
	if d.archive.Reader != nil {
		from, to, err = d.compareArchived(cmd, scope)
	} else {
		err = withStore(cmd, &d.Flags, func(ctx context.Context, s keyspace.Store) (err error) {
			if to, err = s.Diff(ctx, scope, from, to, d.print); err == nil && len(d.changes) == 0 {
				d.empty, err = s.Empty(ctx, scope, from)
			}
			return err
		})
	}
	if err == nil && d.empty && len(d.changes) == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: no key has the prefix %s at revision %d or %d: check the prefix\n", keyspace.Text(scope.Key), from, to)
	}
	if err == nil && !d.out.JSON {
		_, err = fmt.Fprintf(d.out.W, "From revision %d to %d: %v.\n", from, to, d.changes)
	}
	return err
}

// compareArchived prints the changes since a point of the archive, and returns the two revisions.
func (d *diff) compareArchived(cmd *cobra.Command, scope keyspace.Scope) (from, to int64, err error) {
	before, start, err := d.archive.read(scope, d.from, false)
	if err != nil {
		return 0, 0, err
	}
	d.empty = len(before) == 0
	if d.to == (archive.Target{}) {
		err = withStore(cmd, &d.Flags, func(ctx context.Context, s keyspace.Store) (err error) {
			if d.authors, err = d.archive.liveAuthors(ctx, s, scope, start); err == nil {
				to, err = s.DiffSince(ctx, scope, before, d.print)
			}
			return err
		})
		return start.Revision, to, err
	}
	after, end, err := d.archive.read(scope, d.to, false)
	if err == nil {
		d.authors, err = d.archive.authors(scope, start, end)
	}
	if err == nil {
		err = keyspace.DiffEntries(before, after, d.print)
	}
	return start.Revision, end.Revision, err
}

func (d *diff) print(c keyspace.Change) error {
	by := d.authors.of(c.Key, c.New)
	if d.changes[c.Kind()]++; d.out.JSON {
		return d.out.Print(changeObject(c, by), "")
	}
	return printChange(d.out.W, c, by)
}
