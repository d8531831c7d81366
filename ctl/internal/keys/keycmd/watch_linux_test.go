package keycmd

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/testpty"
)

func TestWildcardHintOnlyAtTerminal(t *testing.T) {
	hints := func(screen, stderr *os.File) bool {
		defer screen.Close()
		root := holdfast.Root()
		root.SetErr(stderr)
		root.SetArgs([]string{"watch", "app/*", "--endpoints", "unix://" + t.TempDir() + "/none", "--", "/no/such/program"})
		if err := root.Execute(); !strings.Contains(fmt.Sprint(err), "/no/such/program") { // ends before it connects
			t.Errorf("got %v", err)
		}
		stderr.Close()
		text, _ := io.ReadAll(screen) // a terminal's text ends with EIO
		return strings.Contains(string(text), "holdfast watch --prefix app/")
	}
	screen, terminal, err := testpty.Open()
	must(0, err)
	defer screen.Close()
	if !hints(screen, terminal) {
		t.Error("no hint at a terminal")
	}
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	if hints(r, w) {
		t.Error("a hint in a pipe")
	}
}
