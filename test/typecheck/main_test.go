package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindsWhatOnlyOnePlatformRejects(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":     "module m\n\ngo 1.27\n",
		"m.go":       "package m\n\nfunc quota() int { return 2 << 30 }\n\nfunc lock() { flock() }\n",
		"m_linux.go": "package m\n\nfunc flock() {}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c := newChecker(dir)
	for target, want := range map[string]string{"linux/amd64": "", "linux/arm": "overflows", "windows/amd64": "undefined: flock"} {
		problems, err := c.check(target)
		if got := strings.Join(problems, "\n"); err != nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: %q, %v; want %q", target, got, err, want)
		}
	}
}
