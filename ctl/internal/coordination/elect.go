package coordination

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const electHelp = `Campaign in the election NAME with VALUE, such as this machine's address. Once elected, run
COMMAND, and resign after COMMAND has exited. Without COMMAND, print the key and VALUE, and
lead until Ctrl-C. COMMAND's variables and signals, and the exit codes, are those of
"holdfast lock". The election is the same as that of "etcdctl elect", the Election
service and Go's concurrency package. The queue of the name a includes the candidates of a/b,
so elect exits with code 65 if a name below NAME has candidates.

--kill-after applies only after a signal has asked elect to stop. If COMMAND exits by itself,
its remaining processes get SIGTERM after a second, so that they don't delay the next leader.

--leader and --listen take only NAME, and don't campaign. With --show-vacancy, --listen prints
two empty lines, or {"vacant":true} in JSON, when the election has no leader.`

func newElect() *cobra.Command {
	h := holder{election: true}
	var leader, listen, vacancy bool
	cmd := &cobra.Command{
		Use:   "elect NAME VALUE [flags] [-- COMMAND [ARG...]]",
		Short: "Run a command while leading an election, or print the leader",
		Long:  electHelp,
		Example: `  holdfast elect elections/scheduler "$(hostname)" -- ./scheduler
  holdfast elect elections/scheduler --leader
  holdfast elect elections/scheduler --listen --show-vacancy`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch observes := leader || listen; {
			case vacancy && !listen:
				return errors.New("--show-vacancy requires --listen: add --listen, or check the exit code of --leader")
			case observes && (len(args) != 1 || leader == listen):
				return errors.New("an observer doesn't campaign: pass only NAME, and either --leader or --listen")
			case observes:
				return checkOperands(cmd, args, 1)
			case len(args) == 1:
				return errors.New("no VALUE was given: pass VALUE to campaign, or --leader or --listen to print the leader")
			}
			return cmp.Or(checkOperands(cmd, args, 2), h.checkFlags(len(args) > 2))
		},
		RunE: cli.Run(func(cmd *cobra.Command, args []string) error {
			if leader || listen {
				return h.ExplainRefusal(observe(cmd, &h.ClientFlags, args[0], listen, vacancy))
			}
			h.name, h.value = args[0], args[1]
			return h.run(cmd, args[2:])
		}),
	}
	h.bind(cmd)
	cmd.Flags().BoolVar(&leader, "leader", false, "print the current leader's key and value; exit with code 1 if there is no leader")
	cmd.Flags().BoolVarP(&listen, "listen", "l", false, "print the leader's key and value after each change, until Ctrl-C")
	cmd.Flags().BoolVar(&vacancy, "show-vacancy", false, "with --listen, also report that there is no leader")
	return cmd
}

// observe prints the current leader and, if listen is set, later leaders. If vacancy is set, it also prints the absence of a leader.
func observe(cmd *cobra.Command, f *conn.ClientFlags, name string, listen, vacancy bool) error {
	out, err := cli.NewPrinter(cmd.OutOrStdout(), f.Output)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	c, err := newCluster(ctx, &f.Flags, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	defer c.close()
	var last *mvccpb.KeyValue
	vacant := false // a vacancy was printed last
	report := func(leader *mvccpb.KeyValue, err error) error {
		if leader == nil && err == nil && vacancy && !vacant {
			last, vacant = nil, true                                  // a restore can bring the last leader back
			return out.Print(map[string]bool{"vacant": true}, "\n\n") // a leader's lines are never empty
		}
		if leader == nil || err != nil || last != nil && leader.CreateRevision == last.CreateRevision &&
			bytes.Equal(leader.Key, last.Key) && bytes.Equal(leader.Value, last.Value) {
			return err
		}
		last, vacant = leader, false
		if err := checkLeader(name, leader); err != nil {
			return err
		}
		return printHolder(out, leader.Key, leader.Value, leader.CreateRevision, true)
	}
	read := getFirst(name+"/", clientv3.WithFirstCreate()...)
	first, err := sendFirst(ctx, c, read)
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, f.Timeout)
		defer cancel()
		_, err = c.readElection(limited, name, 0)
		err = f.NameTimeout(err)
	}
	switch err := report(first, err); {
	case err != nil:
		return err
	case listen:
		return c.await(ctx, changeset.Selection{{Key: name + "/", Prefix: true}}, func() (bool, error) { return false, report(send(ctx, c, read)) })
	case last == nil:
		return fmt.Errorf("the election %s has no leader: --listen waits for a leader", changeset.Text(name))
	}
	return nil
}
