package replica

import (
	"testing"

	"github.com/holdfast-db/holdfast/mvcc"
)

// An idle watcher that has asked for progress notifications gets one in each interval.
func TestProgressNotificationInEachInterval(t *testing.T) {
	const ticks = 12
	for interval, want := range map[int]int{0: 0, 1: 12, 2: 6, 12: 1} {
		c := newCluster(t, 1, func(cfg *Config) { cfg.WatchProgressTicks = interval })
		sink := c.leader().watch(mvcc.WatchRequest{Key: []byte("k"), ID: mvcc.AutoWatchID, ProgressNotify: true})
		sink.got = nil // the response to the creation
		c.tick(ticks)
		if len(sink.got) != want {
			t.Errorf("an interval of %d ticks: %d notifications in %d ticks, want %d", interval, len(sink.got), ticks, want)
		}
	}
}
