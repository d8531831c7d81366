//go:build unix

package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestMakeRun runs the target with a compiler that only copies a script, which stands for the member.
func TestMakeRun(t *testing.T) {
	const warning = "takes minutes"
	dir := t.TempDir()
	run := func(member string) (string, error) {
		for name, script := range map[string]string{"go": `cp "$(dirname "$0")/member" "$3"`, "member": member} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		command := exec.Command("make", "--no-print-directory", "-C", "../..", "run", "GO="+dir+"/go", "BIN="+dir+"/bin")
		command.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=") // as in a user's shell, even if make runs this test
		out, err := command.CombinedOutput()
		return string(out), err
	}
	out, err := run("echo ready to serve client requests >&2")
	if err != nil || !strings.Contains(out, warning) || !strings.HasSuffix(out, "ready to serve client requests\n") {
		t.Errorf("the first run must warn, and end with the member's own output; got %v:\n%s", err, out)
	}
	out, err = run("echo address already in use >&2; exit 78")
	if err == nil || strings.Contains(out, warning) || !strings.Contains(out, "already in use") {
		t.Errorf("a later run that fails must show only its error; got %v:\n%s", err, out)
	}
}
