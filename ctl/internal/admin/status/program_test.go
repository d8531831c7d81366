package status

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

func commands() []*cobra.Command { return []*cobra.Command{NewCommand(), NewHealthCommand()} }

var (
	program   = clitest.Program{commands, keycmd.Commands}
	holdfast  = program.Run
	expectRun = program.Expect
)
