package keys

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

type watchFlags struct {
	conn.ClientFlags
	prefix, initial bool
	revision        int64
}

func newWatch() *cobra.Command {
	var f watchFlags
	cmd := &cobra.Command{
		Use:   "watch KEY [-- COMMAND [ARG...]]",
		Short: "Print changes as they happen, or run a command after them, until Ctrl-C",
		Long: `Print changes as they happen, until Ctrl-C: the revision, PUT or DELETE, the key and the value.
The command fails if its member has no leader, because that member may be missing changes.

With a COMMAND, watch instead runs COMMAND once at the start, and again whenever the keys or
values differ from those of the last run. Runs never overlap, and a burst of changes causes
one run. COMMAND's standard input is the key's exact value or, with --prefix or -o json, a
line of JSON for each current key. $HOLDFAST_WATCH_COUNT is the number of keys, which is 0 if
KEY doesn't exist, and $HOLDFAST_WATCH_REVISION is their revision. A failed COMMAND runs again
after the next write. After the first run, watch continues through outages of the cluster.` + binaryHelp,
		Example: `  holdfast watch greeting
  holdfast watch --prefix /services/ --initial      # the current keys, then each change
  holdfast watch --prefix /services/ --revision 1   # from the beginning
  holdfast watch config/pool -- ./reload.sh         # the script reads the value from standard input`,
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash > 0 && dash < len(args) {
				if args = args[:dash]; f.revision != 0 {
					return errors.New("a COMMAND always gets the current keys: omit --revision")
				}
			}
			return oneKey(cmd, args)
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.prefix, "prefix", false, "watch all keys that begin with KEY")
	cmd.Flags().Int64Var(&f.revision, "revision", 0, "start at this revision (0: only new changes)")
	cmd.Flags().BoolVar(&f.initial, "initial", false, "first print each current key as a PUT; no later change is missed")
	return cmd
}

func (f *watchFlags) run(cmd *cobra.Command, args []string) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	if f.initial && f.revision != 0 {
		return cli.ExitWith(cli.ExitUsage, errors.New("--initial starts at the current revision: omit --revision or --initial"))
	}
	if !f.prefix && strings.HasSuffix(args[0], "/") {
		fmt.Fprintf(cmd.ErrOrStderr(), "Warning: watching only the key %s: for the keys below, pass --prefix\n", keyspace.Text(args[0]))
	}
	scope := keyspace.Scope{Key: args[0], Prefix: f.prefix}
	if len(args) > 1 {
		return (&trigger{flags: &f.ClientFlags, cmd: cmd, scope: scope, command: args[1:]}).runUntilSignal()
	}
	config, err := f.Config(cmd.Context())
	if err != nil {
		return err
	}
	s, err := f.OpenLasting(cmd.Context(), config, conn.NewOutageLog(cmd.ErrOrStderr()))
	if err != nil {
		return err
	}
	defer s.Close()
	key, end := scope.Bounds()
	if f.initial {
		if f.revision, err = f.printCurrent(s, out, key, end); err != nil {
			return f.NameTimeout(s.Explain(err))
		}
	}
	for resp := range s.Watch(clientv3.WithRequireLeader(s.Context), key, clientv3.WithRange(end), clientv3.WithRev(f.revision)) {
		if err := resp.Err(); err != nil {
			return s.Explain(fmt.Errorf("watch canceled: %w", err))
		}
		for _, ev := range resp.Events {
			if err := printEvent(out, ev.Type, ev.Kv); err != nil {
				return err
			}
		}
	}
	if s.Context.Err() == nil { // the client discards the reason for which a server cancels a watch
		return errors.New("the server canceled the watch, possibly after a change of credentials: run the command again")
	}
	return s.Explain(s.Context.Err())
}

// printCurrent prints the keys of a range as events, and returns the revision at which to start the watch.
func (f *watchFlags) printCurrent(s *conn.Session, out *cli.Printer, key, end string) (int64, error) {
	ctx, cancel := context.WithTimeout(s.Context, f.Timeout)
	defer cancel()
	resp, err := s.Get(ctx, key, clientv3.WithRange(end))
	if err != nil {
		return 0, err
	}
	for _, kv := range resp.Kvs {
		if err := printEvent(out, clientv3.EventTypePut, kv); err != nil {
			return 0, err
		}
	}
	return resp.Header.Revision + 1, nil
}

func printEvent(out *cli.Printer, kind mvccpb.Event_EventType, kv *mvccpb.KeyValue) error {
	r := rowOf(kv)
	r.Type = kind.String()
	return out.Print(r, "%d\t%s\t%s\t%s\n", r.Mod, r.Type, r.Key, r.Value)
}
