package server

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A snapshot that was there at the last start and is gone is a warning, once.
func TestLostSnapshotIsToldOnce(t *testing.T) {
	t.Parallel()
	var log syncBuffer
	c := newCluster(t, 1, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	const file = "0000000000000009-0000000000000001.snap"
	note := filepath.Join(c.configs[0].DataDir, "member", "snap", "newest.json")
	c.halt(0)
	if err := os.WriteFile(note, []byte(`"`+file+`"`), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		c.start(0)
		c.ready(0)
		poll.Until(t, "the note to be cleared", func() bool { text, err := os.ReadFile(note); return err == nil && string(text) == `""` })
		c.halt(0)
	}
	c.start(0)
	text := log.String()
	if n := strings.Count(text, "the newest snapshot is missing"); n != 1 || !strings.Contains(text, file) || !strings.Contains(text, "the beginning of the WAL") {
		t.Errorf("%d warnings:\n%s", n, text)
	}
}
