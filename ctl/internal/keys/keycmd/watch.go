package keycmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/health/capacity"
)

type watchFlags struct {
	conn.ClientFlags
	prefix, initial, retry bool
	revision               int64
}

func newWatch() *cobra.Command {
	var f watchFlags
	cmd := &cobra.Command{
		Use:   "watch KEY [-- COMMAND [ARG...]]",
		Short: "Print changes as they happen, or run a command after them",
		Long: `Print changes as they happen, until Ctrl-C: the revision, PUT or DELETE, the key and the value.
The command fails if its member has no leader, because that member may be missing changes.
It also fails if a compaction or a restore has removed its place in the history.

With a COMMAND, watch instead runs COMMAND once at the start, and again whenever the keys or
values differ from those of the last run. Runs never overlap, and a burst of changes causes
one run. COMMAND's standard input is the key's exact value or, with --prefix or -o json, a
line of JSON for each current key. $HOLDFAST_WATCH_COUNT is the number of keys, which is 0 if
KEY doesn't exist, and $HOLDFAST_WATCH_REVISION is their revision. A failed COMMAND runs again
after the next write. If COMMAND is safe to repeat, pass --retry, which doesn't wait for a write.
After the first run, watch continues through outages, compactions and restores. When watch is
stopped, a running COMMAND and its descendants get SIGTERM, and SIGKILL 10s later.` + binaryHelp,
		Example: `  holdfast watch greeting
  holdfast watch --prefix /services/ --initial      # the current keys, then each change
  holdfast watch --prefix /services/ --revision 1   # from the beginning
  holdfast watch config/pool --retry -- ./reload    # the script reads the value from standard input`,
		Args: func(cmd *cobra.Command, args []string) error {
			if dash := cmd.ArgsLenAtDash(); dash > 0 && dash < len(args) {
				args = args[:dash]
				if f.revision != 0 {
					return errors.New("a COMMAND always gets the current keys: omit --revision")
				}
			} else if f.retry {
				return errors.New("--retry repeats a failed COMMAND: add -- COMMAND, or omit --retry")
			}
			return oneKey(cmd, args)
		},
		RunE: cli.Run(f.run),
	}
	f.Bind(cmd)
	cmd.Flags().BoolVar(&f.prefix, "prefix", false, "watch all keys that begin with KEY")
	cmd.Flags().Int64Var(&f.revision, "revision", 0, "start at this revision (0: after the member's current revision)")
	cmd.Flags().BoolVar(&f.initial, "initial", false, "first print each current key as a PUT; no later change is missed")
	cmd.Flags().BoolVar(&f.retry, "retry", false, "repeat a failed COMMAND until it succeeds, after pauses that double from 1s to 30s")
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
	if !cmd.Flags().Changed("prefix") && strings.HasSuffix(args[0], "/") {
		return cli.ExitWith(cli.ExitUsage, fmt.Errorf("%s looks like a prefix: pass --prefix for the keys below, or --prefix=false for that key alone", changeset.Text(args[0])))
	}
	advice := safeguard.WildcardAdvice(args[0], "watch --prefix %s")
	if advice != "" && safeguard.IsTerminal(cmd.ErrOrStderr()) { // a script may mean the key as it is
		fmt.Fprintln(cmd.ErrOrStderr(), "Warning:", advice)
	}
	scope := changeset.Scope{Key: args[0], Prefix: f.prefix}
	if len(args) > 1 {
		return (&trigger{flags: &f.ClientFlags, cmd: cmd, scope: scope, command: args[1:], retry: f.retry}).runUntilSignal()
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
	limit, _ := capacity.ReadLimit() // after an error, the limit is the machine's memory
	queue := newOutputQueue(queueBytesFor(limit.Bytes))
	out.W = queue
	return queue.relay(cli.Escaped(cmd.OutOrStdout()), func() error { return f.print(s, scope, out) })
}

// print prints the current keys if --initial is set, and then the changes.
func (f *watchFlags) print(s *conn.Session, scope changeset.Scope, out *cli.Printer) error {
	cursor := &changeset.Cursor{Client: s.Client, Timeout: f.Timeout, Scope: scope, Next: f.revision}
	if f.initial {
		resp, err := cursor.Read(s.Context)
		if err != nil {
			return f.NameTimeout(s.Explain(err))
		}
		for _, kv := range resp.Kvs {
			if err := printEvent(out, mvccpb.Event_PUT, kv); err != nil {
				return err
			}
		}
	}
	return s.Explain(printChanges(s, cursor, out))
}

// printChanges prints each event once. It resumes after a lost connection, unless events would be missing.
func printChanges(s *conn.Session, cursor *changeset.Cursor, out *cli.Printer) error {
	for next := time.Now(); ctxtime.Sleep(s.Context, time.Until(next)); {
		next = time.Now().Add(reconnectPause)
		err := cursor.Watch(s.Context, func(events []*mvccpb.Event, _ int64) error {
			for _, ev := range events {
				if err := printEvent(out, ev.Type, ev.Kv); err != nil {
					return err
				}
			}
			return nil
		})
		switch {
		case historyLost(err):
			return fmt.Errorf("watch canceled: %w: start again from the current keys with --initial", err)
		case s.Context.Err() == nil && !changeset.Disconnected(err):
			return fmt.Errorf("watch canceled: %w", err)
		}
	}
	return s.Context.Err()
}

// historyLost reports whether a watch can continue only from a new read.
func historyLost(err error) bool {
	return errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, changeset.ErrRewound)
}

func printEvent(out *cli.Printer, kind mvccpb.Event_EventType, kv *mvccpb.KeyValue) error {
	r := rowOf(kv)
	r.Type = kind.String()
	return out.Print(r, "%d\t%s\t%s\t%s\n", r.Mod, r.Type, r.Key, r.Value)
}
