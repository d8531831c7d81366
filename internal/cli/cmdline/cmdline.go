// Package cmdline runs a command line on the command tree of holdfast or holdfastd. It supplies the default command,
// explains unknown commands and flags, and applies the conventions for help and for integer flags.
package cmdline

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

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

// commandFirst moves a client's flags from before its command, where scripts for etcdctl have them, to after the
// command. The server shares no flag with the clients, so a server's command line stays unchanged.
func commandFirst(root *cobra.Command, args []string) []string {
	shared, n := subcommand(root, "get").Flags(), 0
	for n < len(args) && strings.HasPrefix(args[n], "-") {
		name, _, hasValue := strings.Cut(strings.TrimLeft(args[n], "-"), "=")
		flag := shared.Lookup(name)
		if len(name) == 1 {
			flag = shared.ShorthandLookup(name)
		}
		if flag == nil {
			return args
		}
		if n++; !hasValue && flag.NoOptDefVal == "" {
			n++
		}
	}
	if n == 0 || n >= len(args) {
		return args
	}
	cmd, rest, err := root.Find(args[n:])
	if err != nil || cmd.Flags().Lookup("endpoints") == nil && !cmd.HasSubCommands() || cmd == root {
		return args
	}
	return slices.Concat(strings.Fields(cmd.CommandPath())[1:], args[:n], rest)
}

// Execute runs the command that args name.
func Execute(root *cobra.Command, args []string) error {
	args = commandFirst(root, args)
	full := WithDefaultCommand(args)
	if err := CheckCommand(root, full); err != nil {
		return err
	}
	warnOfSnapshot(root, full)
	root.SetArgs(full)
	err := root.Execute()
	if err != nil && len(full) > len(args) && cli.ExitCode(err) == cli.ExitUsage {
		return explainFlagOrder(root, args, err)
	}
	return err
}
