// Package app is the holdfast program as a function, for a main package that first registers its
// own batching policies. docs/lab/batching.md has an example.
package app

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast"
	"github.com/holdfast-db/holdfast/bench"
	"github.com/holdfast-db/holdfast/course"
	"github.com/holdfast-db/holdfast/ctl"
	"github.com/holdfast-db/holdfast/internal/cli/cmdline"
	"github.com/holdfast-db/holdfast/linearizability/historycmd"
	"github.com/holdfast-db/holdfast/sim/simcmd"
	"github.com/holdfast-db/holdfast/torture"
)

// Main runs the holdfast command in os.Args. If the command fails, Main prints the error and exits
// the process with the command's exit code.
func Main() { ctl.Start("holdfast", newRoot) }

// newRoot returns the command tree: the operators' commands and the laboratory's.
func newRoot() *cobra.Command {
	const simulation = "Simulation and testing"
	sources := holdfast.Sources()
	return ctl.NewCommand(slices.Concat(
		cmdline.Group(simulation, simcmd.NewCommand(sources)),
		cmdline.Group(simulation, course.Commands(sources)...),
		cmdline.Group(simulation, torture.NewCommand(), historycmd.NewCommand()),
		cmdline.Group("Benchmarks", bench.NewCommand()),
	)...)
}
