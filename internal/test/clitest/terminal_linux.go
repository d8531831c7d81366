package clitest

import (
	"io"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/testpty"
)

// StderrAtTerminal runs a command whose standard error is a terminal, and returns the text on that terminal.
func (p Program) StderrAtTerminal(t *testing.T, args ...string) string {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	screen, terminal, err := testpty.Open()
	check(err)
	defer screen.Close()

	root := p.Root()
	root.SetOut(io.Discard)
	root.SetErr(terminal)
	root.SetArgs(args)
	err = root.Execute()
	terminal.Close()
	check(err)
	text, _ := io.ReadAll(screen) // the text ends with EIO
	return string(text)
}
