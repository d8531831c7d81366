package app

import "github.com/holdfast-db/holdfast/internal/cli/cmdline"

var (
	checkCommand       = cmdline.CheckCommand
	withDefaultCommand = cmdline.WithDefaultCommand
)

func execute(args []string) error { return cmdline.Execute(newRoot(), args) }
