package coordination

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

const lockHelp = `Wait for the lock NAME, run COMMAND, and unlock after COMMAND has exited. Without COMMAND,
print the lock's key and hold the lock until Ctrl-C. The lock is the same as that of
"etcdctl lock", the Lock service and Go's concurrency package.

COMMAND gets the standard streams, signals, the lock's key in $ETCD_LOCK_KEY, and a fencing
token in $ETCD_LOCK_REV. If the lease can't be renewed, COMMAND's processes get SIGTERM
after 70% of the TTL and SIGKILL after 90%, before the lease can expire. If the key is
deleted, the lease is revoked or lock is killed, they get SIGKILL at once. A paused lock
process can't stop them: see docs/uses/lock.md.

If COMMAND leaves processes behind, such as a filter of its output, the lock is held until
they have exited. After --kill-after they get SIGTERM, and two seconds later SIGKILL.

The lock's key records the host, process ID and start time, which waiters and --list print.

The exit code is that of COMMAND, 75 if --no-wait or --wait found the lock taken, 76 if the
lock was lost, or 124 if COMMAND succeeded but its remaining processes had to be stopped.`

func newLock() *cobra.Command {
	var h holder
	var list bool
	cmd := &cobra.Command{
		Use:   "lock NAME [flags] [-- COMMAND [ARG...]]",
		Short: "Run a command while holding a distributed lock",
		Long:  lockHelp,
		Example: `  holdfast lock locks/migration --wait 5m -- ./migrate.sh
  holdfast lock locks/report --no-wait --ttl 30 -- sh -c 'report > report.txt'
  holdfast lock locks/hourly --no-wait -E 0 --hold-for 10m -- ./job   # from cron on several hosts
  holdfast lock locks/migration --list`,
		Args: func(cmd *cobra.Command, args []string) error {
			if list && len(args) > 1 {
				return errors.New("--list doesn't take the lock or run a command: pass only NAME")
			}
			return cmp.Or(checkOperands(cmd, args, 1), h.checkFlags(len(args) > 1))
		},
		RunE: cli.Run(func(cmd *cobra.Command, args []string) error {
			if list {
				return h.ExplainRefusal(listQueue(cmd, &h.ClientFlags, args[0]))
			}
			h.name = args[0]
			return h.run(cmd, args[1:])
		}),
	}
	h.bind(cmd)
	cmd.Flags().Var(&h.holdFor, "hold-for", "keep the lock for this long after acquiring it, without delaying the exit; requires --no-wait")
	cmd.Flags().BoolVar(&list, "list", false, "print the holder and the waiters instead of taking the lock")
	return cmd
}

// checkOperands requires n arguments, optionally followed by "--" and a command. Without the "--", a flag of the
// command, such as --user, would silently be taken as a flag of holdfast.
func checkOperands(cmd *cobra.Command, args []string, n int) error {
	switch dash := cmd.ArgsLenAtDash(); {
	case dash < 0 && len(args) > n:
		return fmt.Errorf(`unexpected argument %q: put "--" before a command; usage: %s`, args[n], cmd.UseLine())
	case len(args) < n, dash >= 0 && dash != n:
		return fmt.Errorf("wrong number of arguments; usage: %s", cmd.UseLine())
	case dash == len(args): // a script's unset variable must not hold the lock forever
		return errors.New(`no command follows "--": pass a command, or omit "--" to hold until Ctrl-C`)
	case args[0] == "":
		return errors.New("NAME is empty: pass a name such as locks/migration")
	}
	return nil
}
