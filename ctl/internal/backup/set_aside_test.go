package backup

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestSetAsideData finds, reads and deletes old data while the member runs with a separate WAL directory.
func TestSetAsideData(t *testing.T) {
	root := t.TempDir()
	data, log := filepath.Join(root, "data"), filepath.Join(root, "log")
	start := func(t *testing.T) string {
		cluster := servertest.Start(t, 1, func(c *server.Config) { c.DataDir, c.WALDir = data, log })
		t.Cleanup(func() { cluster.Stop(0) })
		address := cluster.Addr(0)
		t.Setenv("HOLDFAST_ENDPOINTS", address)
		return address
	}
	t.Run("old data", func(t *testing.T) {
		start(t)
		expectRun(t, "put a 1", 0)
	})
	dirs, old := data+" --wal-dir "+log, data+"/member/before-recovery/1 --wal-dir "+log
	expectRun(t, "recover "+dirs, 0)
	address := start(t)
	expectRun(t, "put b 2", 0)
	metricIsZero := func() bool {
		response, err := http.Get("http://" + address + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		page, err := io.ReadAll(response.Body)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(page), "\nholdfast_set_aside_bytes 0\n")
	}
	// The member reports its previous measurement while a scan of the directory is slow.
	poll.Until(t, "the metric to show the data", func() bool { return !metricIsZero() })
	expectRun(t, "status", 0, "notice for n1", "holdfast set-aside delete")
	expectRun(t, "doctor -- --data-dir "+dirs, clitest.AnyExit, "notice   set-aside", "holdfast check "+old)
	expectRun(t, "set-aside list "+dirs, 0, log+"/before-recovery/1")
	expectRun(t, "check "+old, 0, " 1 key", "set-aside delete "+data+"/member --wal-dir "+log+" before-recovery/1")
	expectRun(t, "check "+old+"/before-recovery/1", 0, " 1 key")

	clitest.Pipe(t, os.DevNull)
	expectRun(t, "set-aside delete "+dirs, cli.ExitUsage, "--yes")
	expectRun(t, "set-aside delete --yes "+data, cli.ExitNo, "--wal-dir")
	expectRun(t, "set-aside delete --yes "+old, cli.ExitUsage, "give the data directory")
	expectRun(t, "set-aside delete --yes "+dirs+" before-recovery/1 snap", cli.ExitNo, "nothing was deleted")
	confirm := func(reply string) error {
		cmd := program.Root()
		cmd.SetArgs(strings.Fields("set-aside delete " + dirs))
		cmd.SetIn(strings.NewReader(reply))
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		return cmd.Execute()
	}
	if confirm("\n") == nil {
		t.Error("an empty reply confirmed the deletion")
	}
	expectRun(t, "salvage "+old+" "+root+"/saved.db", 0, " 1 key")
	if err := confirm("delete\n"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the metric to return to zero", metricIsZero)
	expectRun(t, "set-aside list -o json "+dirs, 0, "[]")
	expectRun(t, "put c 3", 0)
}
