package server

import (
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

func TestBatchPolicySettings(t *testing.T) {
	for _, c := range []struct {
		policy string
		sync   wal.SyncMode
		want   string // the name and the sync mode, or a part of the error
	}{
		{"", wal.SyncAlways, " always"},
		{"each", wal.SyncAlways, "each always"},
		{"16k+interval=1ms", wal.SyncGroup, "16k interval=1ms"},
		{"interval=1ms", wal.SyncAlways, "conflicts with --wal-sync always"},
		{"each+group", wal.SyncAlways, "conflicts with --wal-sync always"},
		{"each+none", wal.SyncGroup, "set --unsafe-no-fsync instead"},
		{"nope", wal.SyncGroup, `--batch-policy: unknown policy "nope"`},
	} {
		cfg := DefaultConfig()
		cfg.BatchPolicy, cfg.Sync.Mode = c.policy, c.sync
		if set, err := settings.Check(cfg); err != nil && !strings.Contains(err.Error(), c.want) || err == nil && set.BatchPolicy+" "+set.Sync.String() != c.want {
			t.Errorf("%q: %v, want %q", c.policy, err, c.want)
		}
	}
}
