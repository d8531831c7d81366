package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/wal"
)

// "holdfast wal" exits with the server's code for a WAL that the server can't use.
func TestWALErrorCode(t *testing.T) {
	for _, err := range []error{&wal.CorruptError{}, fmt.Errorf("open: %w", wal.ErrHardStateLost), fmt.Errorf("open: %w", wal.ErrVersion)} {
		if got := cli.ExitCode(walError(err)); got != cli.ExitData || got != serve.StartCode(err) {
			t.Errorf("%v: holdfast wal gives %d, the server %d", err, got, serve.StartCode(err))
		}
	}
}

// During a move the folder has only a part of the files, which must pass neither for a lost WAL nor for a damaged WAL.
func TestWALCommandsRefuseAnUnfinishedMove(t *testing.T) {
	dir := t.TempDir()
	must(0, os.Mkdir(filepath.Join(dir, "member"), 0o700))
	must(0, os.WriteFile(filepath.Join(dir, "member", "moving.json"), []byte("{}"), 0o600))
	for _, command := range []string{"ls", "cat", "verify"} {
		expectRun(t, "wal "+command+" "+dir, cli.ExitNo, "start the member, which completes the move")
	}
}
