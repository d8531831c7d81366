package backup

import (
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/admin"
	"github.com/holdfast-db/holdfast/ctl/internal/keys"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var (
	program   = clitest.Program{Commands, keys.Commands, admin.ClusterCommands}
	holdfast  = program.Run
	succeeds  = program.Succeeds
	expectRun = program.Expect
)

func snapshotWithKey(t *testing.T, value string) string {
	t.Helper()
	address := servertest.Start(t, 1).Addr(0)
	return program.SnapshotWithKey(t, address, value)
}
