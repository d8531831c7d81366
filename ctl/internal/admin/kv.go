package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

func newPut() *cobra.Command {
	var f conn.ClientFlags
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE]",
		Short: "Set a key to VALUE, or to standard input",
		Example: `  holdfast put greeting hello
  date | holdfast put now`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0 || len(args) > 2:
				return fmt.Errorf("wrong number of arguments (got %d, want 1 or 2); usage: %s", len(args), cmd.UseLine())
			case len(args) == 1 && cli.IsTerminal(os.Stdin): // or the null device: a script's unset variable must not empty the key
				return errors.New(`no VALUE was given, and standard input is not a pipe or a regular file; pass VALUE, or "" for an empty value`)
			}
			return nil
		},
	}
	f.Bind(cmd)
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		value, err := valueOf(args[1:])
		if err != nil {
			return err
		}
		return f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
			resp, err := c.Put(ctx, args[0], value)
			if err != nil {
				return err
			}
			return out.Print(map[string]int64{"revision": resp.Header.Revision}, "OK revision %d\n", resp.Header.Revision)
		})
	})
	return cmd
}

// valueOf reads the value that wasn't given, or given as "-".
func valueOf(args []string) (string, error) {
	if len(args) > 0 && args[0] != "-" {
		return args[0], nil
	}
	b, err := io.ReadAll(os.Stdin)
	return string(b), err
}

var errNotFound = errors.New("no such key")

func newGet() *cobra.Command {
	var f conn.ClientFlags
	var prefix, keys bool
	var revision, limit int64
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key, or of all keys with a prefix",
		Example: `  holdfast get greeting
  holdfast get --prefix /services/ -o json
  holdfast get greeting --revision 2   # the value at revision 2`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "print all keys that begin with KEY, with their values")
	cmd.Flags().BoolVar(&keys, "keys-only", false, "print keys without values")
	cmd.Flags().Int64Var(&revision, "revision", 0, "read at this revision (0: the latest)")
	cmd.Flags().Int64Var(&limit, "limit", 0, "maximum number of keys to print (0: all)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		opts := []clientv3.OpOption{clientv3.WithRev(revision), clientv3.WithLimit(limit)}
		if prefix {
			opts = append(opts, clientv3.WithPrefix())
		}
		if keys {
			opts = append(opts, clientv3.WithKeysOnly())
		}
		return f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
			resp, err := c.Get(ctx, args[0], opts...)
			if err != nil {
				return err
			}
			return printKVs(out, resp, prefix, keys)
		})
	})
	return cmd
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
		return cli.ExitWith(cli.ExitNo, errNotFound)
	}
	return nil
}

func newDel() *cobra.Command {
	var f conn.ClientFlags
	var prefix bool
	cmd := &cobra.Command{
		Use:   "del KEY",
		Short: "Delete a key, or all keys with a prefix",
		Example: `  holdfast del greeting
  holdfast del --prefix /services/`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "delete all keys that begin with KEY")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		var opts []clientv3.OpOption
		if prefix {
			opts = append(opts, clientv3.WithPrefix())
		}
		return f.With(cmd.Context(), func(ctx context.Context, c *clientv3.Client) error {
			resp, err := c.Delete(ctx, args[0], opts...)
			if err != nil {
				return err
			}
			if err := out.Print(map[string]int64{"deleted": resp.Deleted, "revision": resp.Header.Revision}, "deleted %d\n", resp.Deleted); err != nil {
				return err
			}
			if resp.Deleted == 0 {
				return cli.ExitWith(cli.ExitNo, errNotFound)
			}
			return nil
		})
	})
	return cmd
}

func newWatch() *cobra.Command {
	var f conn.ClientFlags
	var prefix bool
	var revision int64
	cmd := &cobra.Command{
		Use:   "watch KEY",
		Short: "Print changes as they happen, until Ctrl-C",
		Example: `  holdfast watch greeting
  holdfast watch --prefix /services/ --revision 1   # from the beginning`,
		Args: cli.ExactArgs(1),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&prefix, "prefix", false, "watch all keys that begin with KEY")
	cmd.Flags().Int64Var(&revision, "revision", 0, "start at this revision (0: only new changes)")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
		if err != nil {
			return err
		}
		opts := []clientv3.OpOption{clientv3.WithRev(revision)}
		if prefix {
			opts = append(opts, clientv3.WithPrefix())
		}
		s, err := f.Open(cmd.Context())
		if err != nil {
			return err
		}
		defer s.Close()
		for resp := range s.Watch(clientv3.WithRequireLeader(s.Context), args[0], opts...) {
			if err := printEvents(out, resp); err != nil {
				return s.Explain(err)
			}
		}
		if s.Context.Err() == nil { // the client discards the reason for which a server cancels a watch
			return errors.New("the server canceled the watch, possibly after a change of credentials: run the command again")
		}
		return s.Explain(s.Context.Err())
	})
	return cmd
}

func printEvents(out *cli.Printer, resp clientv3.WatchResponse) error {
	if err := resp.Err(); err != nil {
		return fmt.Errorf("watch canceled: %w", err)
	}
	for _, ev := range resp.Events {
		r := rowOf(ev.Kv)
		r.Type = ev.Type.String()
		if err := out.Print(r, "%d\t%s\t%s\t%s\n", r.Mod, r.Type, r.Key, r.Value); err != nil {
			return err
		}
	}
	return nil
}

// row is a key-value pair or an event in JSON, with key and value as text.
type row struct {
	Key     string `json:"key"`
	Value   string `json:"value"`
	Create  int64  `json:"create_revision"`
	Mod     int64  `json:"mod_revision"`
	Version int64  `json:"version"`
	Lease   int64  `json:"lease,omitempty"`
	Type    string `json:"type,omitempty"` // of an event
}

func rowOf(kv *mvccpb.KeyValue) row {
	return row{
		Key: string(kv.Key), Value: string(kv.Value), Create: kv.CreateRevision,
		Mod: kv.ModRevision, Version: kv.Version, Lease: kv.Lease,
	}
}
