package kv

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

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
}

func newExport() *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export PREFIX",
		Short: "Print the keys with a prefix as JSON or YAML",
		Long: `Print the keys with a prefix, all at one revision, as JSON or YAML. "holdfast kv import"
restores the keys and values exactly; binary data is in base64. An export has no history,
leases or users: for a backup, use "holdfast backup".`,
		Example: `  holdfast kv export /app/ -o yaml > app.yaml
  holdfast kv export "" --revision 41 > all.json`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().StringVarP(&f.format, "output", "o", "json", "output format: json or yaml")
	cmd.Flags().Int64Var(&f.revision, "revision", 0, "read at this revision (0: the latest)")
	cmd.Flags().BoolVar(&f.leased, "leased", false, "also export keys that have a lease")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		switch {
		case f.format != "json" && f.format != "yaml":
			return usage("--output must be json or yaml (got %q)", f.format)
		case f.revision < 0:
			return usage("--revision must not be negative")
		}
		return withStore(cmd, &f.Flags, func(ctx context.Context, s keyspace.Store) error { return f.export(ctx, cmd, s, args[0]) })
	})
	return cmd
}

func (f *exportFlags) export(ctx context.Context, cmd *cobra.Command, s keyspace.Store, prefix string) error {
	w := keyfile.NewWriter(cmd.OutOrStdout(), f.format == "yaml", prefix)
	status, quiet := cli.NewStatusLine(cmd.ErrOrStderr()), cli.IsTerminal(cmd.OutOrStdout())
	defer status.Clear()
	source := target{scope: &keyspace.Scope{Key: prefix, Prefix: true}}
	var keys, leased, outside int
	var firstOutside []string
	rev, err := s.Scan(ctx, *source.scope, f.revision, func(e keyspace.Entry) error {
		if e.Lease != 0 && !f.leased {
			leased++
			return nil
		}
		if source.splitsName(e.Key) {
			if outside++; outside <= keysListed {
				firstOutside = append(firstOutside, e.Key)
			}
		}
		if keys++; keys%10_000 == 0 && !quiet {
			status.Show("exported "+count(keys, "key"), false)
		}
		return w.Add(e)
	})
	if err == nil {
		err = w.Finish(rev)
	}
	if err != nil {
		return err
	}
	status.Say(fmt.Sprintf("Exported %s at revision %d.", count(keys, "key"), rev), false)
	if outside > 0 {
		status.Say(fmt.Sprintf("Warning: the prefix %s doesn't end with a separator, so the export also includes %s: %s",
			keyspace.Text(prefix), count(outside, "key"), nameFirstKeys(firstOutside, outside)), false)
	}
	if leased > 0 {
		status.Say(fmt.Sprintf("Left out: %s with a lease. Pass --leased to include such keys.", count(leased, "key")), false)
	}
	if !w.Importable() {
		status.Say("The export exceeds the limit of holdfast kv import ("+importLimit+"): to import the keys, export longer prefixes.", true)
	}
	return nil
}
