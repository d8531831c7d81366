package backup

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/admin"
	"github.com/holdfast-db/holdfast/ctl/internal/keys/keycmd"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/server/servertest"
)

var (
	program   = clitest.Program{Commands, keycmd.Commands, admin.ClusterCommands}
	holdfast  = program.Run
	succeeds  = program.Succeeds
	expectRun = program.Expect
)

func snapshotWithKey(t *testing.T, value string) string {
	t.Helper()
	address := servertest.Start(t, 1).Addr(0)
	return program.SnapshotWithKey(t, address, value)
}

func runWithStderr(args ...string) (stdout, stderr string, err error) {
	var out, errOut strings.Builder
	root := program.Root()
	root.SetOut(&out)
	root.SetErr(&errOut)
	root.SetArgs(args)
	err = root.Execute()
	return out.String(), errOut.String(), err
}
