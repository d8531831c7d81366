package keycmd

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/test/clitest"
)

func TestTxnRefusesToDeleteEverything(t *testing.T) {
	start(t, "/a", "/b/c", "d")
	file := filepath.Join(t.TempDir(), "txn")
	for _, c := range []struct {
		input, flags string
		code         int
		want         string
	}{
		{"\ndel --prefix \"\"\n\n\n", "", cli.ExitNo, "pass --yes"},
		{"\n\ndel --prefix /\n\n", "", cli.ExitNo, "pass --yes"},
		{"\ndel /\ndel --prefix /b/\n\n\n", "", 0, "SUCCESS\n\n0\n\n1\n"},
		{"\ndel --prefix \"\"\n\n\n", " --yes", 0, "SUCCESS\n\n2\n"},
	} {
		if err := os.WriteFile(file, []byte(c.input), 0o600); err != nil {
			t.Fatal(err)
		}
		clitest.Pipe(t, file)
		holdfast.Expect(t, "txn"+c.flags, c.code, c.want)
	}
}
