package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const binaryHelp = `

In JSON, a key or value that isn't UTF-8 text also has the field key_base64 or value_base64,
with the exact bytes. The field lease_id has a key's lease in the form that "holdfast lease" takes.`

type getFlags struct {
	conn.ClientFlags
	etcdctlGet
	prefix, keys, raw bool
	lastChange        bool
	revision, limit   int64
}

func newGet() *cobra.Command {
	var f getFlags
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key, or of all keys with a prefix",
		Long: `Print the value of a key, or of all keys with a prefix. A newline is added after each value,
unless you pass --raw. As in etcdctl, "get A B" prints the range of keys from A up to, but
not including, B. At a terminal, control codes are escaped, unless you pass --raw.` + binaryHelp,
		Example: `  holdfast get greeting
  holdfast get config/pool --raw > pool.conf
  holdfast get --prefix /services/ -o json
  holdfast get greeting --last-change  # with the time and the author
  holdfast get greeting --revision 2   # the value at revision 2`,
		Args: func(cmd *cobra.Command, args []string) error {
			if f.raw && (f.prefix || f.keys || f.fromKey || f.countOnly || len(args) == 2 || f.Output == "json" && cmd.Flags().Changed("output")) {
				return errors.New("--raw prints only the bytes of one value: omit a range, --prefix, --keys-only and -o json, or omit --raw")
			}
			if f.lastChange && (f.raw || f.countOnly || f.valueOnly || f.Output == "fields") {
				return errors.New("--last-change prints a table or JSON: omit --raw, --count-only, --print-value-only and -w fields, or omit --last-change")
			}
			if len(args) == 2 || len(args) == 0 && f.countOnly { // two keys are a range, as in etcdctl
				return nil
			}
			return oneKey(cmd, args)
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.prefix, "prefix", false, "print all keys that begin with KEY, with their values")
	cmd.Flags().BoolVar(&f.keys, "keys-only", false, "print keys without values")
	cmd.Flags().BoolVar(&f.countOnly, "count-only", false, "print only the number of keys; without KEY, that of the whole store")
	cmd.Flags().BoolVar(&f.raw, "raw", false, "print the exact bytes of the value, without a newline")
	cmd.Flags().BoolVar(&f.lastChange, "last-change", false, "print a table that shows when and by whom each key was last changed")
	cmd.Flags().Int64Var(&f.revision, "revision", 0, "read at this revision (0: the latest)")
	cmd.Flags().Int64Var(&f.limit, "limit", 0, "maximum number of keys to print (0: all)")
	cmd.Flags().AddFlagSet(f.flags())
	return cmd
}

func (f *getFlags) run(cmd *cobra.Command, args []string) error {
	fields := f.Output == "fields"
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil && !fields {
		return err
	}
	if len(args) == 0 {
		args = []string{""}
		f.prefix = !f.fromKey
	}
	opts, err := f.options(args, f.prefix, f.Output)
	if err != nil {
		return cli.ExitWith(cli.ExitUsage, err)
	}
	opts = append(opts, clientv3.WithRev(f.revision), clientv3.WithLimit(f.limit))
	if f.prefix {
		opts = append(opts, clientv3.WithPrefix())
	}
	if f.keys {
		opts = append(opts, clientv3.WithKeysOnly())
	}
	several := f.prefix || f.fromKey || len(args) == 2
	err = f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
		resp, err := c.Get(ctx, args[0], opts...)
		switch {
		case err != nil:
			return err
		case f.lastChange && len(resp.Kvs) > 0:
			return f.printLastChanges(ctx, changeset.Store{Client: c, Timeout: f.Timeout}, out, resp.Kvs, cmp.Or(max(f.revision, 0), resp.Header.Revision))
		case f.raw && len(resp.Kvs) > 0:
			_, err := cmd.OutOrStdout().Write(resp.Kvs[0].Value)
			return err
		case f.countOnly && !fields:
			if resp.Count == 0 && !several { // 0 would mislead a user who has forgotten --prefix
				if err := notFound(ctx, c, args[0], "run holdfast get --prefix %s --count-only"); err != errNotFound {
					return err
				}
			}
			return out.Print(map[string]int64{"count": resp.Count}, "%d\n", resp.Count)
		case !f.raw && (fields || f.valueOnly):
			return f.print(cli.Escaped(cmd.OutOrStdout()), resp)
		case len(resp.Kvs) == 0 && !several && f.revision == 0:
			return notFound(ctx, c, args[0], "run holdfast ls %[1]s, or holdfast get --prefix %[1]s")
		}
		return printKVs(out, resp, several, f.keys)
	})
	if len(args) == 2 && args[1] != "" && (err == nil || errors.Is(err, errNotFound)) {
		noteRange(cmd.ErrOrStderr(), args[0], args[1])
	}
	return explainWildcard(err, args[0], "get --prefix %s")
}

// noteRange explains a second argument at a terminal. A script means the range.
func noteRange(stderr io.Writer, first, end string) {
	if safeguard.IsTerminal(stderr) {
		fmt.Fprintf(stderr, "Note: two arguments are a range: the keys from %s up to, but not including, %s. To read two keys, run get for each key.\n",
			changeset.Text(first), changeset.Text(end))
	}
}

func printKVs(out *cli.Printer, resp *clientv3.GetResponse, names, keysOnly bool) error {
	for _, kv := range resp.Kvs {
		text := string(kv.Value)
		switch {
		case keysOnly:
			text = string(kv.Key)
		case names:
			text = string(kv.Key) + "\t" + text
		}
		if err := out.Print(rowOf(kv), "%s\n", text); err != nil {
			return err
		}
	}
	if len(resp.Kvs) == 0 {
		return errNotFound
	}
	return nil
}
