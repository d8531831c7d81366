package library

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestPolicyProgram builds the program of docs/lab/batching.md in a module of its own, and gives its policy to each driver.
func TestPolicyProgram(t *testing.T) {
	t.Parallel()
	checkout, err := filepath.Abs(root)
	must(t, err)
	program := regexp.MustCompile("(?ms)^```go\r?\n(.*?)^```").FindStringSubmatch(readPage(t, "docs/lab/batching.md"))
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(program[1]), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module paced\n\ngo 1.27.0\n"), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "go.work"), fmt.Appendf(nil, "go 1.27.0\n\nuse (\n\t.\n\t%q\n)\n", checkout), 0o644))
	must(t, os.WriteFile(filepath.Join(dir, "put.txt"), []byte("expect leader\nput x 1\n"), 0o644))
	run := func(name, args string) string {
		cmd := exec.Command(name, strings.Fields(args)...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", name, args, err, out)
		}
		return string(out)
	}
	run("go", "build -buildvcs=false -ldflags=-w -o paced.exe")
	for _, args := range []string{"sim --scenario put.txt --verbose", "bench wal --proposers 1 --rounds 1 --slice 1ms", "config show"} {
		if out := run(filepath.Join(dir, "paced.exe"), args+" --batch-policy paced"); !strings.Contains(out, "paced") {
			t.Errorf("%s does not name the policy:\n%s", args, out)
		}
	}
}
