// Package clitest runs holdfast commands in a test's own process.
package clitest

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/holdfast-db/holdfast/internal/cli"
)

// Program lists the groups of commands that a test package uses.
type Program []func() []*cobra.Command

// Root returns a new command tree.
func (p Program) Root() *cobra.Command {
	root := &cobra.Command{Use: "holdfast", SilenceUsage: true, SilenceErrors: true}
	for _, group := range p {
		root.AddCommand(group()...)
	}
	return root
}

// Run runs a command and returns its standard output.
func (p Program) Run(t *testing.T, args ...string) (string, error) {
	t.Helper()
	root := p.Root()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(args)
	err := root.Execute()
	return out.String(), err
}

// Succeeds is Run for a command that must not fail.
func (p Program) Succeeds(t *testing.T, args ...string) string {
	t.Helper()
	out, err := p.Run(t, args...)
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
	return out
}

// AnyExit is for doctor, whose exit code also depends on the machine.
const AnyExit = -1

// Expect checks a command's exit code, and that its output or error contains all texts.
func (p Program) Expect(t *testing.T, args string, wantCode int, texts ...string) string {
	t.Helper()
	out, err := p.Run(t, strings.Fields(args)...)
	code := 0
	if err != nil {
		code, out = cli.ExitCode(err), out+err.Error()
	}
	if code != wantCode && wantCode != AnyExit {
		t.Errorf("%s: exit code %d, want %d:\n%s", args, code, wantCode, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			t.Errorf("%s: no %q in:\n%s", args, text, out)
		}
	}
	return out
}

// ExpectStderr checks that a command succeeds, and that its standard error contains all texts.
func (p Program) ExpectStderr(t *testing.T, args string, texts ...string) {
	t.Helper()
	root := p.Root()
	var stderr bytes.Buffer
	root.SetOut(io.Discard)
	root.SetErr(&stderr)
	root.SetArgs(strings.Fields(args))
	if err := root.Execute(); err != nil {
		t.Errorf("%s: %v", args, err)
	}
	for _, text := range texts {
		if !strings.Contains(stderr.String(), text) {
			t.Errorf("%s: no %q in:\n%s", args, text, &stderr)
		}
	}
}

// SnapshotWithKey sets the key "k" at an endpoint and returns the path of an exported snapshot.
func (p Program) SnapshotWithKey(t *testing.T, endpoint, value string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "b.db")
	p.Succeeds(t, "put", "k", value, "--endpoints", endpoint)
	p.Succeeds(t, "export", file, "--endpoints", endpoint)
	return file
}

// Pipe makes a file standard input until the test ends.
func Pipe(t *testing.T, file string) {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	before := os.Stdin
	os.Stdin = f
	t.Cleanup(func() { os.Stdin = before; f.Close() })
}

// CombinedOutput runs a command as a shell does with 2>&1.
func (p Program) CombinedOutput(t *testing.T, args ...string) string {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	root := p.Root()
	root.SetOut(file)
	root.SetErr(file)
	root.SetArgs(args)
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(file.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
