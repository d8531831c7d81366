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
