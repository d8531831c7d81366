package offline_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/offline"
)

func TestSoleMemberRefusesWrongWAL(t *testing.T) {
	t.Parallel()
	wal, copied := filepath.Join(t.TempDir(), "wal"), filepath.Join(t.TempDir(), "copy")
	c := newCluster(t, 1, func(cfg *server.Config) { cfg.WALDir = wal })
	c.halt(0)
	noError(t, os.CopyFS(copied, os.DirFS(wal)))
	c.start(0)
	c.ready(0)
	c.halt(0)
	cfg := c.configs[0]
	dirs := offline.DataDirs{Data: cfg.DataDir, Log: wal}
	wantRefusal := func(command string) {
		t.Helper()
		for range 2 { // a refusal must not erase its evidence
			if err := startError(cfg); !errors.As(err, new(*recovery.Disagreement)) || !strings.Contains(err.Error(), command) {
				t.Fatalf("want a refusal that names %s: %v", command, err)
			}
		}
	}

	noError(t, os.RemoveAll(wal), os.Rename(copied, wal))
	wantRefusal("recover --accept-loss")
	if _, err := offline.Recover(dirs, offline.RecoverOptions{}); !errors.Is(err, offline.ErrLoss) {
		t.Errorf("recover without consent: %v", err)
	}
	_, err := offline.Recover(dirs, offline.RecoverOptions{AcceptLoss: true})
	noError(t, err, startError(cfg))

	cfg.WALDir = filepath.Join(t.TempDir(), "moved")
	noError(t, os.Rename(wal, cfg.WALDir), startError(cfg))
	cfg.WALDir = wal
	wantRefusal("recover --set-aside")
	_, err = offline.SetDataAside(dirs)
	noError(t, err, startError(cfg))
}
