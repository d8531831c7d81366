package bench

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// TestSavedProfile saves a profile, adds a limit by hand, and uses the file.
func TestSavedProfile(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "disk.txt")
	save := []string{"fsync", "--rounds", "1", "--slice", "1ms", "--save-profile", name, dir}
	if err := execute(save); err != nil && cli.ExitCode(err) != cli.ExitNo { // an unfit disk gets a profile too
		t.Fatal(err)
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	// The benchmark would refuse the profile if the few measured syncs had stalled.
	edited := strings.Replace(string(text), "latency 4KiB", "iops 321\r\nlatency 4KiB p50 1ms #", 1)
	if err := os.WriteFile(name, []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := execute(save); cli.ExitCode(err) != cli.ExitUsage {
		t.Errorf("saving over the edited file: %v", err)
	}
	if err := execute([]string{"wal", "--disk-profile", name, "--batch-policy", "group", "--proposers", "2", "--rounds", "1", "--slice", "1ms", "--report", dir, dir}); err != nil {
		t.Fatal(err)
	}
	if page, err := os.ReadFile(filepath.Join(dir, "wal.html")); err != nil || !strings.Contains(string(page), "iops 321") {
		t.Errorf("the report doesn't name the limit: %v", err)
	}
}
