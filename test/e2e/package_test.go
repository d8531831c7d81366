package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// suggested is a setting in a comment: it has no space, or several, behind its #.
var suggested = regexp.MustCompile(`(?m)^#(  |\S)`)

// TestPackagedSettings: a member takes the settings that packages install, and also with all that they suggest.
func TestPackagedSettings(t *testing.T) {
	t.Parallel()
	if os.Getenv(proc.BinaryVariable) != "" {
		t.Skip("only Holdfast shows its configuration")
	}
	text := must(os.ReadFile("../../deploy/package/holdfast.yaml"))(t)
	all := suggested.ReplaceAll(text, []byte("$1"))
	if len(all) > len(text)-15 {
		t.Errorf("only %d settings are suggested: the pattern no longer matches", len(text)-len(all))
	}
	for name, c := range map[string]struct {
		text []byte
		env  []string
	}{
		"as it comes": {text, nil},
		"with all":    {all, []string{"ETCD_NAME=n1", "ETCD_INITIAL_ADVERTISE_PEER_URLS=https://10.0.0.1:2380", "ETCD_LISTEN_CLIENT_URLS=https://10.0.0.1:2379"}},
	} {
		file := filepath.Join(t.TempDir(), "holdfast.yaml")
		if err := os.WriteFile(file, c.text, 0o600); err != nil {
			t.Fatal(err)
		}
		show := exec.Command(serverBinary, "config", "show", "--config-file", file)
		show.Env = c.env
		if out, err := show.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
