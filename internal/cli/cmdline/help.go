package cmdline

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func init() {
	cobra.EnableCommandSorting = false // the help lists commands in the order in which they are added
}

// Group assigns commands to one heading of the help, and returns them.
func Group(title string, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	return commands
}

// Assemble adds all commands and their headings to root. Call it once.
func Assemble(root *cobra.Command, groups ...[]*cobra.Command) {
	for _, cmd := range slices.Concat(groups...) {
		if title := cmd.GroupID; title != "" && !root.ContainsGroup(title) {
			root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
		}
		root.AddCommand(cmd)
	}
	shortenBooleans(root)
	readDecimal(root)
	addAliases(root)
	root.SetFlagErrorFunc(explainFlag)
}

// shortenBooleans makes the help of all commands print --help instead of --help[=true|false].
func shortenBooleans(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "bool" {
				f.Value = struct{ pflag.Value }{f.Value} // hides IsBoolFlag, for which pflag prints the suffix
			}
		})
		return usage(cmd)
	})
}
