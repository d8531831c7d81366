// Package ctl provides the operators' commands, which are all that the program holdfastd has. The commands are in
// the packages below ctl/internal:
//
//	serve         serve, local, config, gateway, grpc-proxy, version
//	keys          put, get, ls, del, watch, compaction
//	kv            kv history, diff, rollback, export, import
//	console       console
//	coordination  lock, elect, lease
//	admin         status, health, member, move-leader, alarm, doctor, support, cert
//	diagnose      top, du
//	access        user, role, auth
//	backup        backup, restore, archive, export, import, check, recover, salvage, set-aside, wal, snapshot
//	etcdctl       endpoint, defrag
package ctl

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/access"
	"github.com/holdfast-db/holdfast/ctl/internal/admin"
	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/ctl/internal/console"
	"github.com/holdfast-db/holdfast/ctl/internal/coordination"
	"github.com/holdfast-db/holdfast/ctl/internal/diagnose"
	"github.com/holdfast-db/holdfast/ctl/internal/etcdctl"
	"github.com/holdfast-db/holdfast/ctl/internal/keys"
	"github.com/holdfast-db/holdfast/ctl/internal/kv"
	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
)

const rootHelp = `Holdfast is a replicated key-value store that every etcd v3 client can use.

Without a command, holdfast runs a server, which accepts etcd's flags and ETCD_*
variables: see "holdfast serve --help".

Exit codes:
  0   success; for a server, a graceful shutdown after a signal
  1   the key doesn't exist, the request was refused, a check found a problem, or
      any other error
  10  sim, torture: the code under test crashed
  11  sim, torture, history: a safety guarantee was violated
  12  sim, torture: the cluster did not recover, or the run did not finish;
      history: the check is undecided
  64  invalid command line
  65  the data directory or snapshot is damaged, or the data belongs to another member;
      history: the input is malformed
  69  the cluster is unreachable, has no leader or is unhealthy; for a server, the
      machine doesn't have the listen IP address, or a DNS lookup failed
  74  disk error; a server exits so that no data is lost
  75  lock, elect: --no-wait or --wait found another holder
  76  lock, elect: the lock, the leadership or the place in the queue was lost
  78  invalid configuration; for a server, also a listen port that is already in use
  124 lock, elect: the command succeeded, but its remaining processes were stopped`

const rootExample = `  # a single member on localhost; then, in another terminal, write and read a key
  holdfast
  holdfast put greeting hello
  holdfast get greeting

  # a three-member cluster on this machine; Ctrl-C stops all members
  holdfast local --nodes 3

  # the state of each member
  holdfast status --endpoints 127.0.0.1:2379,127.0.0.1:2389,127.0.0.1:2399`

// NewCommand returns the root command, with the operators' commands followed by more. A command's GroupID is its
// heading in the help.
func NewCommand(more ...*cobra.Command) *cobra.Command {
	root := &cobra.Command{
		Use:           "holdfast",
		Short:         "A replicated key-value store for etcd v3 clients",
		Long:          rootHelp,
		Example:       rootExample,
		Version:       "-", // not printed: VersionText is the whole output
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetVersionTemplate(serve.VersionText())
	root.CompletionOptions.HiddenDefaultCmd = true
	cmdline.Assemble(root,
		cmdline.Group("Server", serve.Commands()...),
		cmdline.Group("Keys", append(keys.Commands(), kv.NewCommand(), console.NewCommand())...),
		cmdline.Group("Coordination", coordination.Commands()...),
		cmdline.Group("Cluster", slices.Concat(admin.ClusterCommands(), diagnose.Commands(), etcdctl.Commands())...),
		cmdline.Group("Access control", access.Commands()...),
		cmdline.Group("Backup and recovery", backup.Commands()...),
		more,
		[]*cobra.Command{serve.NewVersion()},
	)
	return root
}

// Main runs os.Args on root, a result of NewCommand. If the command fails, Main prints the error and exits
// the process with the command's exit code.
func Main(root *cobra.Command) {
	serve.RedirectLibraryLogs()
	if err := cmdline.Execute(root, os.Args[1:]); err != nil {
		stderr := logpipe.New(os.Stderr, nil) // the process must exit even if the pipe is not read
		if !errors.Is(err, cli.ErrSilent) {
			fmt.Fprintln(stderr, "holdfast:", err)
		}
		stderr.Flush()
		os.Exit(cli.ExitCode(err))
	}
}
