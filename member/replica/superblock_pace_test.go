package replica

import (
	"fmt"
	"testing"

	"github.com/holdfast-db/holdfast/wal"
)

// The test measures for how many seconds the superblock on disk lacks an entry that the WAL has synced.
func TestSuperblockLag(t *testing.T) {
	for _, c := range []struct {
		name                   string
		seconds, putsPerSecond int
		lag, updates           int
	}{
		{"a short trickle", 10, 1, 0, 10},
		{"a long trickle", 100, 1, 4, 30},
		{"a steady load", 30, 20, 0, 30},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMetered(t, 1, 0, func(cfg *Config) { cfg.SegmentBytes, cfg.SnapshotLogBytesMin = 4<<20, 1<<30 })
			m.c.tick(100)
			clear(m.written)
			lag, lagMax := 0, 0
			for second := range c.seconds {
				for range c.putsPerSecond {
					m.mustPut(fmt.Sprint(second), "v")
				}
				m.c.tick(10)
				if _, last := wal.LastKnown(m.fs, "/data"); last.Index == m.r.Core.node.PersistedIndex() {
					lag = 0
				} else {
					lag++
				}
				lagMax = max(lagMax, lag)
			}
			if updates := int(m.written[""] / (8 << 10)); lagMax != c.lag || updates > c.updates+1 {
				t.Errorf("%d updates with a lag of up to %d s, want %d and %d s", updates, lagMax, c.updates, c.lag)
			}
		})
	}
}
