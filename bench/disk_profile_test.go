package bench

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/disk/diskmodel"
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
	if err := execute(save); err == nil || cli.ExitCode(err) != cli.ExitUsage {
		t.Errorf("saving over the edited file: %v", err)
	}
	if err := execute([]string{"wal", "--disk-profile", name, "--batch-policy", "group", "--proposers", "2", "--rounds", "1", "--slice", "1ms", "--report", dir, dir}); err != nil {
		t.Fatal(err)
	}
	if page, err := os.ReadFile(filepath.Join(dir, "wal.html")); err != nil || !strings.Contains(string(page), "iops 321") {
		t.Errorf("the report doesn't name the limit: %v", err)
	}
}

func TestProfileFromMetrics(t *testing.T) {
	t.Chdir(t.TempDir())
	page := strings.ReplaceAll(`M_bucket{le="0.002"} 0
M_bucket{le="0.004"} 5000
M_bucket{le="+Inf"} 5000
M_sum 15
M_count 5000
`, "M", "etcd_disk_wal_fsync_duration_seconds")
	if err := os.WriteFile("metrics.txt", []byte(page), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := execute(strings.Fields("fsync --from-metrics metrics.txt --save-profile disk.txt")); err != nil {
		t.Fatal(err)
	}
	const want = "latency 4KiB min 2500us max 3500us"
	if p, err := diskmodel.Load("disk.txt", os.Open); err != nil || p.String() != want {
		t.Errorf("saved %v (%v), want %s", p, err, want)
	}

	var out strings.Builder
	cmd := NewCommand()
	cmd.SetArgs(strings.Fields("fsync --from-metrics -"))
	cmd.SetIn(strings.NewReader(page))
	cmd.SetOut(&out)
	if err := cmd.Execute(); err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("printed %q (%v), want %s", out.String(), err, want)
	}

	for args, want := range map[string]int{
		"missing.txt": cli.ExitUsage, "metrics.txt .": cli.ExitUsage, "metrics.txt --rounds 3": cli.ExitUsage,
		"metrics.txt --save-profile disk.txt": cli.ExitUsage, "disk.txt --save-profile new.txt": cli.ExitData,
	} {
		if err := execute(strings.Fields("fsync --from-metrics " + args)); err == nil || cli.ExitCode(err) != want {
			t.Errorf("%s: exit code %d (%v), want %d", args, cli.ExitCode(err), err, want)
		}
	}
	if _, err := os.Stat("new.txt"); err == nil {
		t.Error("an invalid page left a profile, want none")
	}
}
