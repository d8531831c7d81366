// Package root assembles the command tree of the holdfast program, and runs a command line.
package root

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/bench"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/admin"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/console"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/data"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/kv"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/serve"
	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/simulate"
	"github.com/holdfast-db/holdfast/internal/cli"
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
  78  invalid configuration; for a server, also a listen port that is already in use`

const rootExample = `  # a single member on localhost; then, in another terminal, write and read a key
  holdfast
  etcdctl put greeting hello
  holdfast get greeting

  # a three-member cluster on this machine; Ctrl-C stops all members
  holdfast local --nodes 3

  # the state of each member
  holdfast status --endpoints 127.0.0.1:2379,127.0.0.1:2389,127.0.0.1:2399`

// New returns the command tree.
func New() *cobra.Command {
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
	addGroup(root, "Server", serve.Commands()...)
	addGroup(root, "Keys", append(admin.KeyCommands(), kv.NewCommand(), console.NewCommand())...)
	addGroup(root, "Cluster", admin.ClusterCommands()...)
	addGroup(root, "Backup and recovery", data.Commands()...)
	addGroup(root, "Simulation and testing", simulate.Commands()...)
	addGroup(root, "Benchmarks", bench.NewCommand())
	root.AddCommand(serve.NewVersion())
	root.CompletionOptions.HiddenDefaultCmd = true
	shortenBooleans(root)
	readDecimal(root)
	return root
}

// WithDefaultCommand adds "serve" to a command line that has no command.
func WithDefaultCommand(args []string) []string {
	if len(args) == 0 {
		return []string{"serve"}
	}
	switch first := args[0]; {
	case first == "-h", first == "--help", first == "-v":
		return args
	case first == "--version", first == "-version":
		return []string{"--version"}
	case strings.HasPrefix(first, "-"):
		return append([]string{"serve"}, args...)
	}
	return args
}

// Execute runs the command that args name.
func Execute(args []string) error {
	root, full := New(), WithDefaultCommand(args)
	if err := CheckCommand(root, full); err != nil {
		return err
	}
	root.SetArgs(full)
	err := root.Execute()
	if err != nil && len(full) > len(args) && cli.ExitCode(err) == cli.ExitUsage {
		return explainFlagOrder(root, args, err)
	}
	return err
}
