package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigShowPrintsWarnings(t *testing.T) {
	file := filepath.Join(t.TempDir(), "conf.yaml")
	if err := os.WriteFile(file, []byte("grpc-keepalive-timeout: 20\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out, warnings strings.Builder
	cmd := newConfigShow()
	cmd.SetOut(&out)
	cmd.SetErr(&warnings)
	cmd.SetArgs([]string{"--config-file", file})
	if err := cmd.Execute(); err != nil || !strings.Contains(warnings.String(), "20 nanoseconds") || strings.Contains(out.String(), "nanoseconds") {
		t.Errorf("%v, standard error: %q", err, &warnings)
	}
}

func TestConfigShowWarnsOfDurationAsRevisions(t *testing.T) {
	for settings, warns := range map[string]bool{"revision 5m": true, "revision 1000": false, "revision 0": false, "periodic 5m": false} {
		mode, retention, _ := strings.Cut(settings, " ")
		var out, warnings strings.Builder
		cmd := newConfigShow()
		cmd.SetOut(&out)
		cmd.SetErr(&warnings)
		cmd.SetArgs([]string{"--auto-compaction-mode", mode, "--auto-compaction-retention", retention})
		if err := cmd.Execute(); err != nil || strings.Contains(warnings.String(), "mode=periodic") != warns {
			t.Errorf("%s: %v, standard error: %q", settings, err, &warnings)
		}
	}
}
