package server

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestStartWarnsOfOutdatedWAL(t *testing.T) {
	t.Parallel()
	const warning = "starting on an outdated WAL"
	var log syncBuffer
	wal, copied := filepath.Join(t.TempDir(), "wal"), filepath.Join(t.TempDir(), "copy")
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		cfg.WALDir = wal
	})
	c.halt(0)
	if err := os.CopyFS(copied, os.DirFS(wal)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		c.start(0)
		c.ready(0)
		c.halt(0)
	}
	if strings.Contains(log.String(), warning) {
		t.Fatalf("an ordinary restart warns:\n%s", log.String())
	}
	if err := errors.Join(os.RemoveAll(wal), os.Rename(copied, wal)); err != nil {
		t.Fatal(err)
	}
	c.start(0)
	c.ready(0)
	if !strings.Contains(log.String(), warning) {
		t.Errorf("no warning:\n%s", log.String())
	}
}
