package admin

import (
	"github.com/holdfast-db/holdfast/ctl/internal/backup"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

var (
	program   = clitest.Program{keycmd.Commands, ClusterCommands, backup.Commands}
	holdfast  = program.Run
	expectRun = program.Expect
	pipe      = clitest.Pipe
)
