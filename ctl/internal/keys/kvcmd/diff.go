package kvcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
	"github.com/holdfast-db/holdfast/ctl/internal/archiveflag"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// diff is the command "kv diff".
type diff struct {
	conn.ClientFlags
	archive  archiveFlags
	patterns patterns
	from, to archive.Target

	out     *cli.Printer
	authors authors
	changes tally
	empty   changeset.Selection // the scopes in which no key has been found
	leased  []string            // the keys that have only gained a lease
}

func newDiff() *cobra.Command {
	d := diff{changes: tally{}}
	cmd := &cobra.Command{
		Use:   "diff PREFIX... --from REV",
		Short: "Compare prefixes or a pattern at two revisions",
		Long: `Compare prefixes or a pattern at two revisions, and print a line diff of each value that
differs. A long line is shortened to its changes and the text around them. Binary values are
compared as hex dumps. With -o json, each key is one line with both values in full.

With --archive, each key also has the time and user of its last change. The cluster is then
needed only to compare with the latest revision.` + patternHelp,
		Example: `  holdfast kv diff /app/ --from 41
  holdfast kv diff /app/ /flags/ --from 41 --to 57 -o json
  holdfast kv diff --pattern '/app/*/db/' --from 41
  holdfast kv diff /app/ --from-time "7d ago" --archive /var/backups/archive`,
	}
	d.Bind(cmd)
	d.patterns.bind(cmd)
	d.archive.bind(cmd)
	cmd.Flags().Int64Var(&d.from.Revision, "from", 0, "the revision to compare from (required, or --from-time)")
	cmd.Flags().Int64Var(&d.to.Revision, "to", 0, "the revision to compare to (0: the latest)")
	cmd.Flags().Var((*archiveflag.Time)(&d.from.Time), "from-time", "with --archive: the time to compare from: "+archiveflag.TimeForms)
	cmd.Flags().Var((*archiveflag.Time)(&d.to.Time), "to-time", "with --archive: the time to compare to")
	cmd.RunE = cli.Run(d.run)
	return cmd
}

const missingFrom = "--from needs a revision of 1 or more: holdfast kv history KEY lists revisions"

// adviceForTwo returns the command lines that compare a with b, instead of two revisions.
func (d *diff) adviceForTwo(cmd *cobra.Command, a, b string) string {
	command := func(name, operand string, flags ...string) string {
		return safeguard.CommandLine(cmd, &d.Flags, name, []string{operand}, flags)
	}
	preview := []string{"--dry-run", "--prune", "--leased", "--strip-prefix", b, "--prefix", a}
	if safeguard.IsRoot(a) {
		preview = append(preview, "--all")
	}
	return fmt.Sprintf("To compare the values of two keys:\n  diff <(%s) <(%s)\nTo compare the keys under two prefixes, preview an import, which writes nothing:\n  %s | %s",
		command("get", a, "--raw"), command("get", b, "--raw"), command("kv export", b, "--leased"), command("kv import", "-", preview...))
}

func (d *diff) run(cmd *cobra.Command, args []string) (err error) {
	d.out, err = cli.NewPrinter(cmd.OutOrStdout(), d.Output)
	switch {
	case err != nil:
		return err
	case len(args) == 2 && !cmd.Flags().Changed("from") && d.from.Time == 0:
		return usage("%s\n%s", missingFrom, d.adviceForTwo(cmd, args[0], args[1]))
	case d.from.Revision < 1 && d.from.Time == 0:
		return usage(missingFrom)
	case d.to.Revision < 0:
		return usage("--to must not be negative")
	}
	keys, err := d.patterns.selection(args, true)
	if err != nil {
		return err
	}
	if err := d.archive.open(cmd); err != nil {
		return err
	}
	compare := d.compareLive
	if d.archive.Reader != nil {
		compare = d.compareArchived
	}
	d.empty = slices.Clone(keys)
	from, to, err := compare(cmd, keys)
	if err != nil {
		return err
	}
	for _, scope := range d.empty {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: no key has the %v at revision %d or %d: %s\n", scope, from, to, adviceForEmpty(scope))
	}
	if n := len(d.leased); n > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: %s kept the value, but gained a lease: %s\n", count(n, "key"), nameKeys(d.leased))
	}
	if !d.out.JSON {
		_, err = fmt.Fprintf(d.out.W, "From revision %d to %d: %v.\n", from, to, d.changes)
	}
	return err
}

// compareLive prints the changes between two revisions of the cluster, and returns these revisions.
func (d *diff) compareLive(cmd *cobra.Command, keys changeset.Selection) (from, to int64, err error) {
	from = d.from.Revision
	err = withStore(cmd, &d.Flags, func(ctx context.Context, s changeset.Store) (err error) {
		if to, err = s.Diff(ctx, keys, from, d.to.Revision, d.print); err != nil {
			return err
		}
		unchanged := d.empty
		d.empty = nil
		for _, scope := range unchanged {
			if empty, err := s.Empty(ctx, scope, from); err != nil {
				return err
			} else if empty {
				d.empty = append(d.empty, scope)
			}
		}
		return nil
	})
	return from, to, err
}

// compareArchived prints the changes since a point of the archive, and returns the two revisions.
func (d *diff) compareArchived(cmd *cobra.Command, keys changeset.Selection) (from, to int64, err error) {
	before, start, err := d.archive.read(keys, d.from, false)
	if err != nil {
		return 0, 0, err
	}
	for _, e := range before {
		d.found(e.Key)
	}
	if d.to == (archive.Target{}) {
		err = withStore(cmd, &d.Flags, func(ctx context.Context, s changeset.Store) (err error) {
			if d.authors, err = d.archive.liveAuthors(ctx, s, keys, start); err == nil {
				to, err = s.DiffSince(ctx, keys, before, d.print)
			}
			return err
		})
		return start.Revision, to, err
	}
	after, end, err := d.archive.read(keys, d.to, false)
	if err == nil {
		d.authors, err = d.archive.authors(keys, start, end)
	}
	if err == nil {
		err = changeset.DiffEntries(before, after, d.print)
	}
	return start.Revision, end.Revision, err
}

func (d *diff) found(key string) {
	d.empty = slices.DeleteFunc(d.empty, func(s changeset.Scope) bool { return s.Has(key) })
}

func (d *diff) print(c changeset.Change) error {
	d.found(c.Key)
	if c.OnlyGainsLease() {
		d.leased = append(d.leased, c.Key)
		return nil
	}
	by := d.authors.of(c.Key, c.New)
	d.changes[c.Kind()]++
	if d.out.JSON {
		return d.out.Print(changeObject(c, by), "")
	}
	return printChange(d.out.W, c, by)
}
