package simcmd

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// compilerVariable tells the program of --bug or --protocol which build has compiled it. That program has no commit.
const compilerVariable = "HOLDFAST_SIM_COMPILED_BY"

// buildName names this program. A seed gives the same run only within one build.
func buildName() string {
	if compiler := os.Getenv(compilerVariable); compiler != "" {
		return "a simulator compiled by " + compiler
	}
	version, revision := cli.BuildVersion()
	return fmt.Sprintf("holdfast %s (commit %s)", version, revision)
}

// noteBuild uses standard error, so that the results of two builds can be compared. JSON has a field instead.
func (f *simFlags) noteBuild(c *cobra.Command) {
	if f.output != "json" {
		fmt.Fprintln(c.ErrOrStderr(), "build:", buildName())
	}
}
