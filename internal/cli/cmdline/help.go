package cmdline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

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
	root.SetHelpFunc(printHelp)
	shortenBooleans(root)
	readDecimal(root)
	addAliases(root)
	root.SetFlagErrorFunc(explainFlag)
}

// printHelp prints the usage line first and the exit codes last. A command states its own exit codes in a paragraph of
// its description that begins with "Exit codes:".
func printHelp(cmd *cobra.Command, _ []string) {
	usage, details, _ := strings.Cut(strings.TrimSpace(cmd.UsageString()), "\n\n")
	codes := fmt.Sprintf(`Exit codes: 0 success, 1 failure, 64 invalid command line; "%s --help" lists the others.`, cmd.Root().Name())
	paragraphs := []string{usage}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short+".")), "\n\n") {
		if strings.HasPrefix(paragraph, "Exit codes:") {
			codes = paragraph
		} else {
			paragraphs = append(paragraphs, paragraph)
		}
	}
	fmt.Fprintln(cmd.OutOrStdout(), strings.Join(append(paragraphs, details, codes), "\n\n"))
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
