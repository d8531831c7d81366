package kvcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/archive"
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
	prefix   bool
	from, to point

	out     *cli.Printer
	authors authors
	changes tally
	empty   changeset.Selection // the scopes in which no key has been found
	leased  []string            // the keys that have only gained a lease
}

func newDiff() *cobra.Command {
	d := diff{changes: tally{}}
	cmd := &cobra.Command{
		Use:   "diff PREFIX... --from POINT",
		Short: "Compare prefixes or a pattern at two points",
		Long: `Compare prefixes or a pattern at two points, and print a line diff of each value that
differs. A long line is shortened to its changes and the text around them. Binary values are
compared as hex dumps. With -o json, each key is one line with both values in full.

With --archive, each key also has the time and user of its last change. The cluster is then
needed only to compare with the latest revision.` + pointHelp + patternHelp,
		Example: `  holdfast kv diff /app/ --prefix --from "10m ago"
  holdfast kv diff /app/ --from 41
  holdfast kv diff /app/ /flags/ --from 41 --to 57 -o json
  holdfast kv diff --pattern '/app/*/db/' --from 41
  holdfast kv diff /app/ --from "7d ago" --archive /var/backups/archive`,
	}
	d.Bind(cmd)
	d.patterns.bind(cmd)
	d.archive.bind(cmd)
	d.from.bind(cmd, "from", "the `POINT` to compare from (required)")
	d.to.bind(cmd, "to", "the `POINT` to compare to (default: the latest revision)")
	cmd.Flags().BoolVar(&d.prefix, "prefix", true, "compare all keys that begin with an argument; --prefix=false compares single keys")
	cmd.RunE = cli.Run(d.run)
	return cmd
}

const missingFrom = `--from needs a revision of 1 or more, or a time such as "10m ago": holdfast kv history KEY lists both`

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
	case len(args) == 2 && d.from.setBy == "":
		return usage("%s\n%s", missingFrom, d.adviceForTwo(cmd, args[0], args[1]))
	case d.from.isZero():
		return usage(missingFrom)
	}
	keys, err := d.patterns.selection(args, d.prefix)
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
	err = withStore(cmd, &d.Flags, func(ctx context.Context, s changeset.Store) (err error) {
		if from, to, err = spanForReading(ctx, cmd, s, keys, &d.from, &d.to); err != nil {
			return err
		}
		if to, err = s.Diff(ctx, keys, from, to, d.print); err != nil {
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
	before, start, err := d.readArchived(cmd, keys, &d.from)
	if err != nil {
		return 0, 0, err
	}
	for _, e := range before {
		d.found(e.Key)
	}
	if d.to.isZero() {
		err = withStore(cmd, &d.Flags, func(ctx context.Context, s changeset.Store) (err error) {
			if d.authors, err = d.archive.liveAuthors(ctx, s, keys, start); err == nil {
				to, err = s.DiffSince(ctx, keys, before, d.print)
			}
			return err
		})
		return start.Revision, to, err
	}
	after, end, err := d.readArchived(cmd, keys, &d.to)
	if err == nil {
		d.authors, err = d.archive.authors(keys, start, end)
	}
	if err == nil {
		err = changeset.DiffEntries(before, after, d.print)
	}
	return start.Revision, end.Revision, err
}

// readArchived returns the archive's keys at a point, and names the revision of a time.
func (d *diff) readArchived(cmd *cobra.Command, keys changeset.Selection, p *point) ([]changeset.Entry, archive.Point, error) {
	target := p.target()
	entries, at, err := d.archive.read(keys, target, false)
	if err == nil && p.IsTime() {
		fmt.Fprintln(cmd.ErrOrStderr(), p.chosen(at.Revision, target.Time.String()))
	}
	return entries, at, err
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
