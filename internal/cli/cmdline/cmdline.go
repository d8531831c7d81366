// Package cmdline runs a command line on the command tree of holdfast or holdfastd. It supplies the default command,
// explains unknown commands and flags, and applies the conventions for help and for integer flags.
package cmdline

import (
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

// Execute runs the command that args name.
func Execute(root *cobra.Command, args []string) error {
	args = fromEtcdctl(root, args)
	full := WithDefaultCommand(args)
	if err := CheckCommand(root, full); err != nil {
		return err
	}
	if err := checkDashes(root, full); err != nil {
		return err
	}
	if err := checkSnapshotName(root, full); err != nil {
		return err
	}
	root.SetArgs(full)
	err := root.Execute()
	noteExportedPrefix(root, full, err != nil)
	if err == nil || full[0] != "serve" || cli.ExitCode(err) != cli.ExitUsage {
		return err
	}
	err = explainServerFlag(err)
	if len(full) > len(args) {
		return explainFlagOrder(root, args, err)
	}
	return err
}
