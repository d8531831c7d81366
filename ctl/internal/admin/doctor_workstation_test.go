package admin

import (
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestDoctorOnWorkstation(t *testing.T) {
	cluster, other := servertest.Start(t, 2), servertest.Start(t, 1)
	t.Setenv("HOLDFAST_ENDPOINTS", strings.Join(cluster.Endpoints(), ","))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Setenv("ETCD_VERSION", "3")
	t.Chdir(t.TempDir())
	const missing, unlisted = "doesn't exist yet", "--initial-cluster lacks"
	lacks := func(out string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if strings.Contains(out, text) {
				t.Errorf("a workstation has the finding %q:\n%s", text, out)
			}
		}
	}
	lacks(expectRun(t, "doctor", 0, "only the cluster is examined", "ok       versions"), missing, unlisted, "peer port", "memory")
	expectRun(t, "doctor -- --name n1", cli.ExitNo, missing, unlisted, "peer port")

	link := func(c *servertest.Cluster) {
		t.Helper()
		if err := os.Symlink(c.Config(0).DataDir, "default.etcd"); err != nil {
			t.Fatal(err)
		}
	}
	other.Stop(0)
	link(other)
	lacks(expectRun(t, "doctor", clitest.AnyExit, "fsync"), unlisted, "peer port")
	t.Chdir(t.TempDir())
	link(cluster)
	expectRun(t, "doctor", cli.ExitNo, unlisted, "peer port")
}
