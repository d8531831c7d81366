package kvcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/fileformat"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/importexport"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type exportFlags struct {
	conn.Flags
	format   string
	revision int64
	leased   bool
	nested   bool
}

func newExport() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export PREFIX",
		Short: "Print the keys with a prefix as JSON, YAML, TOML, .properties or .env",
		Long: `Print the keys with a prefix, all at one revision, as JSON or YAML. "holdfast kv import"
restores the keys and values exactly; binary data is in base64. An export has no history,
leases or users: for a backup, use "holdfast backup".

The formats env, properties and toml, and all formats with --nested, are for applications: the
names lack the prefix, and all values are strings. If the format can't hold a key exactly,
nothing is printed. A warning names the keys that an application may misread.

With --nested, the key db/port becomes db.port in properties, DB_PORT in env, and a nested
mapping in json, yaml and toml, where the names 0, 1, 2 become a list. Keys that would get the
same name are refused.`,
		Example: `  holdfast kv export /app/ -o yaml > app.yaml
  holdfast kv export /app/env/ -o env > .env
  holdfast kv export /app/ -o properties --nested > application.properties
  holdfast kv export "" --revision 41 > all.json`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().StringVarP(&f.format, "output", "o", "json", "output format: json, yaml, env, properties or toml")
	cmd.Flags().Int64Var(&f.revision, "revision", 0, "read at this revision (0: the latest)")
	cmd.Flags().BoolVar(&f.leased, "leased", false, "also export keys that have a lease")
	cmd.Flags().BoolVar(&f.nested, "nested", false, "write a file for an application, with each slash as a level of nesting")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		o := importexport.Export{Prefix: args[0], Format: f.format, Revision: f.revision, Leased: f.leased, Nested: f.nested}
		w := o.NewWriter(cli.Escaped(cmd.OutOrStdout()))
		switch {
		case w == nil:
			return usage("--output must be json, yaml, env, properties or toml (got %q)", f.format)
		case f.revision < 0:
			return usage("--revision must not be negative")
		}
		return withStore(cmd, &f.Flags, func(ctx context.Context, s changeset.Store) error { return export(ctx, cmd, s, o, w) })
	})
	return cmd
}

func export(ctx context.Context, cmd *cobra.Command, s changeset.Store, o importexport.Export, w importexport.Writer) error {
	status, quiet := cli.NewStatusLine(cmd.ErrOrStderr()), cli.IsTerminal(cmd.OutOrStdout())
	defer status.Clear()
	done, err := o.Run(ctx, s, w, func(keys int) error {
		if keys%10_000 == 0 && !quiet {
			status.Show("exported "+count(keys, "key"), false)
		}
		return nil
	})
	if errors.As(err, new(*fileformat.UnfitError)) {
		return cli.ExitWith(cli.ExitData, err)
	}
	if err != nil {
		return err
	}
	status.Say(fmt.Sprintf("Exported %s at revision %d.", count(done.Keys, "key"), done.Revision), false)
	var notes strings.Builder
	done.PrintNotes(&notes)
	fmt.Fprint(cmd.ErrOrStderr(), safeguard.WithContext(cmd, notes.String()))
	if !w.Importable() {
		status.Say("The export exceeds the limit of holdfast kv import ("+importexport.Limit+"): to import the keys, export longer prefixes.", true)
	}
	return nil
}
