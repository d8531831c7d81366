// Command holdfastd is the server and the operators' commands (package ctl), for container images and small
// machines. Command holdfast also has the simulator, the checkers, the benchmarks and the course.
package main

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl"
)

const help = `holdfastd is holdfast without the commands for simulation, tests and benchmarks.
All other commands are the same: type "holdfastd" where a text says "holdfast".

`

func main() { ctl.Start("holdfastd", newRoot) }

func newRoot() *cobra.Command {
	root := ctl.NewCommand()
	root.Use, root.Long = "holdfastd", help+root.Long
	return root
}
