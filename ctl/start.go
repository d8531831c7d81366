package ctl

import (
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/access"
	"github.com/holdfast-db/holdfast/ctl/internal/admin"
	"github.com/holdfast-db/holdfast/ctl/internal/coordination"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/kvcmd"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
)

// Start is Main(newRoot()) for a program with the given name, whose root has the operators' commands unchanged. Start
// doesn't call newRoot for a valid command line of a client, such as "get KEY", because the whole tree has thousands
// of flags.
func Start(name string, newRoot func() *cobra.Command) {
	root := clientRoot(name, os.Args[1:])
	if root == nil {
		root = newRoot()
	}
	Main(root)
}

// clientGroups has the commands that scripts run in loops, the most frequent first.
var clientGroups = []func() []*cobra.Command{
	keycmd.Commands,
	coordination.Commands,
	func() []*cobra.Command { return []*cobra.Command{kvcmd.NewCommand()} },
	admin.ClusterCommands,
	access.Commands,
}

// clientRoot returns a tree with only the client command that args name. The result is nil for help, an abbreviation
// or a mistake, which need the other commands, and for a command line that begins with a flag.
func clientRoot(name string, args []string) *cobra.Command {
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		return nil
	}
	for _, group := range clientGroups {
		for i, cmd := range group() {
			if cmd.Name() != args[0] {
				continue
			}
			if !accepts(rootOf(name, cmd), args) {
				return nil
			}
			return rootOf(name, group()[i]) // accepts has set the flags of cmd
		}
	}
	return nil
}

func rootOf(name string, cmd *cobra.Command) *cobra.Command {
	root := &cobra.Command{Use: name, SilenceUsage: true, SilenceErrors: true}
	root.CompletionOptions.DisableDefaultCmd = true
	cmdline.Assemble(root, []*cobra.Command{cmd})
	return root
}

// accepts reports whether args are the full name of a command, followed by valid flags and arguments.
func accepts(cmd *cobra.Command, args []string) bool {
	if !cmd.HasSubCommands() {
		return cmd.ParseFlags(args) == nil && cmd.ValidateArgs(cmd.Flags().Args()) == nil
	}
	for _, sub := range cmd.Commands() {
		if len(args) > 0 && sub.Name() == args[0] {
			return accepts(sub, args[1:])
		}
	}
	return false
}
