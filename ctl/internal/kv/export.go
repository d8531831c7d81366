package kv

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/guard"
	"github.com/holdfast-db/holdfast/ctl/internal/keyfile"
	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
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
		w := f.writer(cmd.OutOrStdout(), args[0])
		switch {
		case w == nil:
			return usage("--output must be json, yaml, env, properties or toml (got %q)", f.format)
		case f.revision < 0:
			return usage("--revision must not be negative")
		}
		return withStore(cmd, &f.Flags, func(ctx context.Context, s keyspace.Store) error { return f.export(ctx, cmd, s, w, args[0]) })
	})
	return cmd
}

type exportWriter interface {
	Add(keyspace.Entry) error
	Finish(revision int64) error
	Importable() bool
	Losses() keyfile.Losses
}

// writer returns nil for an unknown format.
func (f *exportFlags) writer(to io.Writer, prefix string) exportWriter {
	switch format := keyfile.Format(f.format); {
	case !slices.Contains([]keyfile.Format{"json", "yaml", keyfile.Env, keyfile.Properties, keyfile.TOML}, format):
		return nil
	case f.nested:
		return keyfile.NewNestedWriter(to, format, prefix)
	case format == "json" || format == "yaml":
		return keyfile.NewWriter(to, format == "yaml", prefix)
	default:
		return keyfile.NewSettingsWriter(to, format, prefix)
	}
}

func (f *exportFlags) export(ctx context.Context, cmd *cobra.Command, s keyspace.Store, w exportWriter, prefix string) error {
	status, quiet := cli.NewStatusLine(cmd.ErrOrStderr()), cli.IsTerminal(cmd.OutOrStdout())
	defer status.Clear()
	var keys, leased, outside, slashed int
	var firstOutside []string
	rev, err := s.Scan(ctx, keyspace.Scope{Key: prefix, Prefix: true}, f.revision, func(e keyspace.Entry) error {
		if e.Lease != 0 && !f.leased {
			leased++
			return nil
		}
		if guard.SplitsName(prefix, e.Key, "") {
			if outside++; outside <= guard.KeysListed {
				firstOutside = append(firstOutside, e.Key)
			}
		}
		if strings.HasPrefix(e.Key[len(prefix):], "/") {
			slashed++
		}
		if keys++; keys%10_000 == 0 && !quiet {
			status.Show("exported "+count(keys, "key"), false)
		}
		return w.Add(e)
	})
	if errors.As(err, new(*keyfile.UnfitError)) {
		return cli.ExitWith(cli.ExitData, err)
	}
	if err == nil {
		err = w.Finish(rev)
	}
	if err != nil {
		return err
	}
	status.Say(fmt.Sprintf("Exported %s at revision %d.", count(keys, "key"), rev), false)
	if keys == 0 {
		status.Say("Warning: the export is empty: check the prefix "+keyspace.Text(prefix)+" with holdfast ls", false)
	} else if f.nested {
		status.Say("All values are strings, including numbers and Booleans.", false)
	}
	warnOfLosses(cmd.ErrOrStderr(), w.Losses())
	if outside > 0 {
		status.Say(fmt.Sprintf("Warning: the prefix %s doesn't end with a separator, so the export also includes %s: %s",
			keyspace.Text(prefix), count(outside, "key"), guard.NameKeys(firstOutside, outside)), false)
	}
	if slashed > 0 && f.format != "json" && f.format != "yaml" {
		status.Say(fmt.Sprintf("Warning: the file has %s with a leading slash: to omit the slash, export the prefix %s",
			count(slashed, "name"), keyspace.Text(prefix+"/")), false)
	}
	if leased > 0 {
		status.Say(fmt.Sprintf("Left out: %s with a lease. Pass --leased to include such keys.", count(leased, "key")), false)
	}
	if !w.Importable() {
		status.Say("The export exceeds the limit of holdfast kv import ("+importLimit+"): to import the keys, export longer prefixes.", true)
	}
	return nil
}

// warnOfLosses prints one line for each kind of loss.
func warnOfLosses(w io.Writer, losses keyfile.Losses) {
	for _, loss := range slices.Sorted(maps.Keys(losses)) {
		fmt.Fprintf(w, "Warning: %s: %s\n", nameKeys(losses[loss]), loss)
	}
}
