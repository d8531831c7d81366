package doctor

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

func TestCheckAndDoctorAnnounceRefusal(t *testing.T) {
	dir := t.TempDir()
	file := program.SnapshotWithKey(t, servertest.Start(t, 1).Addr(0), "v")
	succeeds(t, "import", file, "--data-dir", dir)
	for _, refused := range []bool{false, true} {
		code := 0
		if refused { // as by a script that restores etcd's database in place
			code = cli.ExitData
			if err := os.Rename(file, filepath.Join(dir, "member", "snap", "db")); err != nil {
				t.Fatal(err)
			}
		}
		var findings bytes.Buffer
		d := &doctor{config: server.Config{DataDir: dir}, out: &cli.Printer{W: &findings}}
		d.checkRecovery()
		for _, out := range []string{findings.String(), expectRun(t, "check "+dir, code), expectRun(t, "check -o json "+dir, code)} {
			if strings.Contains(out, "the next start will be refused") != refused {
				t.Errorf("etcd's database is in the folder: %t\n%s", refused, out)
			}
		}
	}
}
