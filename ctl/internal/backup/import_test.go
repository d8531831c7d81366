package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestImportTakesConfigurationFile: a member's configuration file stands for flags that aren't given.
func TestImportTakesConfigurationFile(t *testing.T) {
	address := servertest.Start(t, 1).Addr(0)
	dir := t.TempDir()
	snapshot, settings := filepath.Join(dir, "b.db"), filepath.Join(dir, "etcd.yaml")
	if out, err := holdfast(t, "export", snapshot, "--endpoints", address); err != nil {
		t.Fatalf("%s: %v", out, err)
	}
	const members = "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380"
	text := "name: n2\ndata-dir: /nowhere\ninitial-cluster: " + members + "\ninitial-cluster-token: t\ninitial-advertise-peer-urls: http://10.0.0.2:2380\n"
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	fromFile, err := holdfast(t, "import", snapshot, "--config-file", settings, "--data-dir", filepath.Join(dir, "a"))
	if err != nil {
		t.Fatal(err)
	}
	fromFlags, err := holdfast(t, "import", snapshot, "--data-dir", filepath.Join(dir, "b"), "--name", "n2", "--initial-cluster", members,
		"--initial-cluster-token", "t", "--initial-advertise-peer-urls", "http://10.0.0.2:2380")
	if err != nil || fromFile != fromFlags {
		t.Errorf("from the file: %s, from flags: %s, %v", fromFile, fromFlags, err)
	}
}
