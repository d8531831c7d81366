package doctor

import (
	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/members"
	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

func commands() []*cobra.Command { return []*cobra.Command{NewCommand(), members.NewCommand()} }

var (
	program   = clitest.Program{commands, keycmd.Commands, backup.Commands}
	succeeds  = program.Succeeds
	expectRun = program.Expect
)
