package cert

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

var (
	program   = clitest.Program{keycmd.Commands, func() []*cobra.Command { return []*cobra.Command{NewCommand()} }}
	holdfast  = program.Run
	succeeds  = program.Succeeds
	expectRun = program.Expect
)
