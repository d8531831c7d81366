package cmdline

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// dailyCommands are the headings and the commands of the root's help, which must fit in 50 lines of 80 columns.
var dailyCommands = []struct{ heading, names string }{
	{"Keys", "put get ls del watch kv lock console"},
	{"Cluster", "serve local init status member doctor backup restore"},
	{"Simulation and benchmarks", "sim explore bench"},
}

// dailyHelp is the root's help. It omits the dailyCommands that the program lacks, as holdfastd lacks sim.
func dailyHelp(root *cobra.Command) string {
	paragraphs := []string{fmt.Sprintf("Usage:\n  %s [command]", root.Name()), root.Long}
	for _, group := range dailyCommands {
		var list string
		for name := range strings.FieldsSeq(group.names) {
			if cmd := subcommand(root, name); cmd != nil {
				list += fmt.Sprintf("\n  %-8s %s", name, cmd.Short)
			}
		}
		if list != "" {
			paragraphs = append(paragraphs, group.heading+":"+list)
		}
	}
	more := fmt.Sprintf(`Use "%[1]s help all" for the other commands.
Use "%[1]s COMMAND --help" for a command's flags and examples.`, root.Name())
	return strings.Join(append(paragraphs, "Examples:\n"+root.Example, more), "\n\n")
}

// fullHelp lists all commands. It ends with the examples, because only the last screen of the long list stays visible.
func fullHelp(root *cobra.Command) string {
	root.InitDefaultHelpFlag()
	root.InitDefaultVersionFlag()
	describeBuiltInFlags(root)
	examples := "Examples:\n" + root.Example
	usage, details, _ := strings.Cut(strings.Replace(root.UsageString(), examples+"\n\n", "", 1), "\n\n")
	details, _, _ = strings.Cut(details, "\n\nUse \"")
	more := fmt.Sprintf(`Use "%[1]s COMMAND --help" for a command's flags and examples.
Use "%[1]s help exit-codes" for the exit codes.`, root.Name())
	return strings.Join([]string{usage, root.Long, details, examples, more}, "\n\n")
}
