package cmdline

import (
	"cmp"
	"regexp"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfast-db/holdfast/internal/base/userfile"
)

var (
	pathPlaceholder = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\b(FILE|DIR)\b`) })
	// pathThenNames matches a usage line whose later arguments are no paths, and so may have colons.
	pathThenNames = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\S+ DIR \[?NAME`) })
	pathFlag      = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\b(dir|file|out|profile|report|trace)$`) })
)

// checkPaths refuses a URL in place of a path. The help says which arguments and flags are paths, so a new command
// needs no check of its own. Package options checks the flags of a member.
func checkPaths(cmd *cobra.Command, args []string) (err error) {
	if pathThenNames().MatchString(cmd.Use) {
		args = args[:min(len(args), 1)]
	}
	if pathPlaceholder().MatchString(cmd.Use) && !cmd.DisableFlagParsing {
		for _, arg := range args {
			err = cmp.Or(err, userfile.CheckLocal(arg))
		}
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if placeholder, _ := pflag.UnquoteUsage(f); pathPlaceholder().MatchString(placeholder) || pathFlag().MatchString(f.Name) {
			err = cmp.Or(err, userfile.CheckLocal(f.Value.String()))
		}
	})
	return err
}
