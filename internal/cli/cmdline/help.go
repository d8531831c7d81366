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
	root.SetHelpCommand(newHelp())
	shortenBooleans(root)
	readDecimal(root)
	addAliases(root)
	root.SetFlagErrorFunc(explainFlag)
	root.PersistentPreRunE = checkPaths
}

func printHelp(cmd *cobra.Command, _ []string) {
	out := cmd.OutOrStdout()
	fmt.Fprintln(out, HelpText(cmd, terminalWidth(out)))
}

// HelpText returns the help of cmd for a terminal of the given width, or for a pipe if the width is 0.
func HelpText(cmd *cobra.Command, width int) string {
	describeBuiltInFlags(cmd)
	if !cmd.HasParent() {
		return fit(dailyHelp(cmd), width)
	}
	return fit(commandHelp(cmd, width > 0), width)
}

// describeBuiltInFlags replaces cobra's descriptions, such as "version for holdfast".
func describeBuiltInFlags(cmd *cobra.Command) {
	if f := cmd.Flags().Lookup("help"); f != nil {
		f.Usage = "print this text, and run nothing"
	}
	if f := cmd.Flags().Lookup("version"); f != nil && !cmd.HasParent() {
		f.Usage = "print the etcd version that Holdfast is compatible with"
	}
}

// commandHelp begins with the usage line, and ends with the command's own flags, the connection flags and the exit
// codes. A command states its own exit codes in a paragraph of its description that begins with "Exit codes:".
// At a terminal, the connection flags are only named, so that the command's own flags stay on the screen.
func commandHelp(cmd *cobra.Command, terminal bool) string {
	connection := connectionFlags(cmd)
	connection.VisitAll(func(f *pflag.Flag) { f.Hidden = true })
	usage, details, _ := strings.Cut(strings.TrimSpace(cmd.UsageString()), "\n\n")
	connection.VisitAll(func(f *pflag.Flag) { f.Hidden = false })

	codes := fmt.Sprintf("Exit codes: 0 success, 1 failure, 64 invalid command line;\n\"%s help exit-codes\" lists the others.", cmd.Root().Name())
	paragraphs := []string{usage}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short+".")), "\n\n") {
		if strings.HasPrefix(paragraph, "Exit codes:") {
			codes = paragraph
		} else {
			paragraphs = append(paragraphs, paragraph)
		}
	}
	paragraphs = append(paragraphs, details)
	switch {
	case !connection.HasFlags():
	case terminal:
		paragraphs = append(paragraphs, nameConnection(cmd.Root(), connection))
	default:
		paragraphs = append(paragraphs, describeConnection(connection))
	}
	return strings.Join(append(paragraphs, codes), "\n\n")
}

// connectionFlags returns the visible flags of cmd that all clients of a cluster share. Such a flag
// names its variable, unlike a namesake such as the --user of "archive log".
func connectionFlags(cmd *cobra.Command) *pflag.FlagSet {
	flags := new(pflag.FlagSet)
	for name := range strings.FieldsSeq("context endpoints timeout dial-timeout user password auth-jwt-token cacert cert key insecure-skip-tls-verify") {
		if f := cmd.Flags().Lookup(name); f != nil && !f.Hidden && strings.Contains(f.Usage, "$HOLDFAST_") {
			flags.AddFlag(f)
		}
	}
	return flags
}

func describeConnection(flags *pflag.FlagSet) string {
	flags.VisitAll(shortenBoolean)
	return "Connection flags:\n" + strings.TrimRight(flags.FlagUsages(), "\n")
}

func nameConnection(root *cobra.Command, flags *pflag.FlagSet) string {
	var names []string
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name == "endpoints" {
			names = append(names, fmt.Sprintf("--endpoints (default %s)", f.DefValue))
		} else {
			names = append(names, "--"+f.Name)
		}
	})
	return fmt.Sprintf("Connection flags (see \"%s help connection\"):\n  %s", root.Name(), strings.Join(names, ", "))
}

// shortenBooleans makes the help of all commands print --help instead of --help[=true|false].
func shortenBooleans(root *cobra.Command) {
	usage := root.UsageFunc()
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		cmd.Flags().VisitAll(shortenBoolean)
		return usage(cmd)
	})
}

func shortenBoolean(f *pflag.Flag) {
	if f.Value.Type() == "bool" {
		f.Value = struct{ pflag.Value }{f.Value} // hides IsBoolFlag, for which pflag prints the suffix
	}
}
