package doctor

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestDoctorChecksRecoverySettings uses the disk of a stopped founder whose cluster has grown.
func TestDoctorChecksRecoverySettings(t *testing.T) {
	peer := httptest.NewServer(nil)
	defer peer.Close()
	var safe server.Config
	dir := t.TempDir()
	t.Run("grow", func(t *testing.T) {
		cluster := servertest.Start(t, 1, func(c *server.Config) { c.DataDir = dir; safe = *c })
		expectRun(t, "member add n2 --learner --peer-urls "+peer.URL+" --endpoints "+cluster.Addr(0), 0)
		cluster.Stop(0)
	})
	safe.InitialCluster, safe.InitialClusterState = "n1="+safe.InitialAdvertisePeerURLs+",n2="+peer.URL, "existing"
	for _, c := range []struct {
		edit  func(*server.Config)
		want  string
		fails bool
	}{
		{func(*server.Config) {}, "", false},
		{func(c *server.Config) { c.InitialClusterState = "new" }, "--initial-cluster-state=existing", false},
		{func(c *server.Config) { c.InitialClusterState = "new" }, "if all members of --initial-cluster start on empty disks", false},
		{func(c *server.Config) { c.InitialClusterState, c.BootstrapExpect = "new", 2 }, "if 2 members (--bootstrap-expect) start", false},
		{func(c *server.Config) { c.ForceNewCluster = true }, "remove --force-new-cluster", true},
		{func(c *server.Config) { c.InitialCluster = "" }, "=" + peer.URL, true},
		{func(c *server.Config) { c.InitialAdvertisePeerURLs = peer.URL }, "its own disk back", true},
	} {
		var out bytes.Buffer
		d := &doctor{config: safe, out: &cli.Printer{W: &out}}
		c.edit(&d.config)
		d.checkRecovery()
		if !strings.Contains(out.String(), c.want) || len(d.found) != min(len(c.want), 1) || (d.finish() != nil) != c.fails {
			t.Errorf("want %q, failure %t:\n%s", c.want, c.fails, &out)
		}
	}
}
