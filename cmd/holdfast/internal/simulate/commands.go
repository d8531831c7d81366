// Package simulate implements the commands that test Holdfast with injected faults: sim (package simcmd),
// explore and lab on the deterministic simulator, and torture on real processes. The history command checks
// a recorded history.
package simulate

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/cmd/holdfast/internal/simcmd"
)

// Commands returns the commands for simulation and testing.
func Commands() []*cobra.Command {
	return []*cobra.Command{simcmd.New(embedded), newExplore(), newLab(), newTorture(), newHistory()}
}
