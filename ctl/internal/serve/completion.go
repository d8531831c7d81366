package serve

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/server/options"
)

// CompleteSettings offers the flags of a member, which cobra doesn't know, to a shell.
// Their values are left to the shell, which offers files.
func CompleteSettings(_ *cobra.Command, _ []string, typed string) (flags []cobra.Completion, _ cobra.ShellCompDirective) {
	if !strings.HasPrefix(typed, "-") {
		return nil, cobra.ShellCompDirectiveDefault
	}
	flags = append(flags, cobra.CompletionWithDesc("--config-file", "YAML or JSON file with the same settings"))
	for _, group := range options.Table() {
		for _, o := range group.Options {
			if !o.FileOnly {
				what, _, _ := strings.Cut(strings.TrimSuffix(o.Help, "."), ". ")
				flags = append(flags, cobra.CompletionWithDesc("--"+o.Name, what))
			}
		}
	}
	return flags, cobra.ShellCompDirectiveNoFileComp
}
