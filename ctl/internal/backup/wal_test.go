package backup

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/ctl/internal/serve"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/wal"
)

// "holdfast wal" exits with the server's code for a WAL that the server can't use.
func TestWALErrorCode(t *testing.T) {
	for _, err := range []error{&wal.CorruptError{}, fmt.Errorf("open: %w", wal.ErrAmnesiac), fmt.Errorf("open: %w", wal.ErrVersion)} {
		if got := cli.ExitCode(walError(err)); got != cli.ExitData || got != serve.StartCode(err) {
			t.Errorf("%v: holdfast wal gives %d, the server %d", err, got, serve.StartCode(err))
		}
	}
}
