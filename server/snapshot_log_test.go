package server

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

// One write that exceeds the interval causes a snapshot. The log record has that reason, and describes the file.
func TestSnapshotIsLoggedWithItsReason(t *testing.T) {
	t.Parallel()
	const interval = 256 << 10
	var log syncBuffer
	var dir string
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.Logger = NewLogger(&log, slog.LevelInfo)
		cfg.Seams.SnapshotLogBytes = interval
		dir = filepath.Join(cfg.DataDir, "member", replica.SnapshotDir)
	})
	succeeds(t)(c.client(0).Put(within(t, poll.Limit), "k", strings.Repeat("v", 2*interval)))
	awaitLog(t, &log, "saved snapshot")

	var record struct {
		Reason, Last string
		Bytes        int64
	}
	lines := strings.Split(log.String(), "\n")
	first := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "saved snapshot") })
	if err := json.Unmarshal([]byte(lines[first]), &record); err != nil {
		t.Fatal(err)
	}
	var last raft.EntryID
	if _, err := fmt.Sscanf(record.Last, "%d@%d", &last.Index, &last.Term); err != nil {
		t.Fatalf("%s: %v", lines[first], err)
	}
	file, err := os.Stat(filepath.Join(dir, snapshot.FileName(last)))
	if err != nil {
		t.Fatal(err)
	}
	if record.Reason != "interval" || record.Bytes != file.Size() {
		t.Errorf("logged %+v, want the reason interval and %d bytes", record, file.Size())
	}
}
