package admin

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/servertest"
)

func TestCheckAndDoctorAnnounceReset(t *testing.T) {
	dir := t.TempDir()
	address := servertest.Start(t, 1).Addr(0)
	succeeds(t, "import", program.SnapshotWithKey(t, address, "v"), "--data-dir", dir)
	for _, removed := range []bool{false, true} {
		if removed {
			if err := os.RemoveAll(filepath.Join(dir, "member")); err != nil {
				t.Fatal(err)
			}
		}
		var findings bytes.Buffer
		d := &doctor{config: server.Config{DataDir: dir}, out: &cli.Printer{W: &findings}}
		d.checkRecovery()
		for _, out := range []string{findings.String(), succeeds(t, "check", dir), succeeds(t, "check", dir, "-o", "json")} {
			if strings.Contains(out, "the next start resets the member") != removed {
				t.Errorf("folder removed: %t\n%s", removed, out)
			}
		}
	}
}
