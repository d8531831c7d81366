package members

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

func commands() []*cobra.Command { return []*cobra.Command{NewCommand(), NewMoveLeaderCommand()} }

var (
	program   = clitest.Program{commands}
	holdfast  = program.Run
	expectRun = program.Expect
)
