package doctor

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/ctl/internal/admin/status"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestDoctorWithoutSettings(t *testing.T) {
	cluster, other := servertest.Start(t, 2), servertest.Start(t, 1)
	t.Setenv("HOLDFAST_ENDPOINTS", strings.Join(cluster.Endpoints(), ","))
	t.Setenv("HOLDFAST_COMMAND_TIMEOUT", "1m")
	t.Setenv("ETCD_DATADIR", "/x")
	t.Chdir(t.TempDir())
	const missing, unlisted = "doesn't exist yet", "--initial-cluster lacks"
	lacks := func(out string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if strings.Contains(out, text) {
				t.Errorf("the default settings cause the finding %q:\n%s", text, out)
			}
		}
	}
	lacks(expectRun(t, "doctor", clitest.AnyExit, "no member's settings or disk", "did you mean ETCD_DATA_DIR?", "ok       versions", "peer port"), missing, unlisted)
	expectRun(t, "doctor -- --name n1", cli.ExitNo, missing, unlisted, "peer port")

	link := func(c *servertest.Cluster) {
		t.Helper()
		if err := os.Symlink(c.Config(0).DataDir, "default.etcd"); err != nil {
			t.Fatal(err)
		}
	}
	other.Stop(0)
	link(other)
	lacks(expectRun(t, "doctor", clitest.AnyExit, "fsync", "peer port"), unlisted)
	t.Chdir(t.TempDir())
	link(cluster)
	expectRun(t, "doctor", cli.ExitNo, unlisted, "peer port")
}

// A closed peer port and this machine's memory matter only beside a member. The endpoints are never dialed.
func TestDoctorOnWorkstation(t *testing.T) {
	t.Chdir(t.TempDir())
	closed := &pb.Member{PeerURLs: []string{"http://" + proc.UnusedAddress(t)}}
	for endpoint, beside := range map[string]bool{"127.0.0.1:2379": true, "https://[::1]:2379": true, "unix:///run/a": true, "http://198.51.100.77:2379": false} {
		d := &doctor{defaults: true, config: server.Config{Name: "default", MemoryLimitBytes: 64 << 20}, out: &cli.Printer{W: io.Discard}}
		d.rows = make([]status.Row, 1)
		d.rows[0].Endpoint, d.rows[0].State, d.rows[0].Member = endpoint, "ok", closed
		d.workstation = d.isWorkstation(t.Context())
		d.checkPeerPorts(t.Context(), d.rows)
		d.checkMemory()
		for _, about := range []string{"peer port", "memory"} {
			warns := slices.ContainsFunc(d.found, func(f finding) bool { return f.About == about && f.Level == levelWarning })
			if warns != beside {
				t.Errorf("%s: the warning of %s is %t: %+v", endpoint, about, warns, d.found)
			}
		}
	}
}
