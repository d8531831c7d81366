// Package ctl provides the operators' commands, which are all that the program holdfastd has. The commands are in
// the packages below ctl/internal:
//
//	serve         serve, local, config, gateway, grpc-proxy, version
//	keys          put, get, ls, del, edit, txn, watch, env, compaction
//	kv            kv history, diff, rollback, export, import, cp, mv
//	console       console
//	coordination  lock, elect, register, lease
//	setup         init, bootstrap, admit
//	admin         status, health, member, move-leader, alarm, doctor, support, cert
//	diagnose      top, du
//	access        user, role, auth
//	backup        backup, restore, archive, export, import, check, recover, salvage, set-aside, wal, snapshot
//	migrate       migrate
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
	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/kvcmd"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/safeguard"
	"github.com/holdfast-db/holdfast/ctl/internal/migrate"
	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/ctl/internal/setup"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
)

const rootHelp = `Holdfast is a replicated key-value store that every etcd v3 client can use.
Without a command, holdfast runs a server, which accepts etcd's flags and ETCD_*
variables: see "holdfast serve --help".

The manual begins at docs/README.md, in /usr/share/doc/holdfast or in the
unpacked archive. The paths of pages in messages start from that directory.`

// rootExample ends the help, which has no line to spare.
const rootExample = `  # start a member on localhost; then, in another terminal, write and read a key
  holdfast
  holdfast put /app/greeting hello
  holdfast get /app/greeting -o json
  # compare-and-swap: write only if the key still has the mod_revision you read
  holdfast put /app/greeting hi --if-revision 2
  # see the members; --context or --endpoints selects another cluster
  holdfast status`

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
	cmdline.Assemble(root,
		cmdline.Group("Server", serve.Commands()...),
		cmdline.Group("Keys", append(keycmd.Commands(), kvcmd.NewCommand(), console.NewCommand())...),
		cmdline.Group("Coordination", coordination.Commands()...),
		cmdline.Group("Cluster", slices.Concat(admin.ClusterCommands(), setup.Commands(), diagnose.Commands(), etcdctl.Commands())...),
		cmdline.Group("Access control", access.Commands()...),
		cmdline.Group("Backup and recovery", append(backup.Commands(), migrate.NewCommand())...),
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
		stderr := logpipe.New(cli.Escaped(os.Stderr), nil) // the process must exit even if the pipe is not read
		if !errors.Is(err, cli.ErrSilent) {
			fmt.Fprintln(stderr, "holdfast:", safeguard.WithContext(called(root), err.Error()))
		}
		stderr.Flush()
		os.Exit(cli.ExitCode(err))
	}
	if root.Flags().Changed("version") {
		serve.NameRelease(root)
	}
}

// called returns the command at or below cmd that has run, or nil.
func called(cmd *cobra.Command) *cobra.Command {
	if cmd.CalledAs() != "" {
		return cmd
	}
	for _, sub := range cmd.Commands() {
		if found := called(sub); found != nil {
			return found
		}
	}
	return nil
}
