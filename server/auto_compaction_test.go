package server

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// With --auto-compaction-retention the leader compacts, and the other members follow.
func TestAutoCompaction(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(cfg *Config) { cfg.AutoCompactionRetention = "500ms" })
	ctx := within(t, poll.Limit)
	client := c.client()
	for range 20 {
		if _, err := client.Put(ctx, "k", "v"); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "a compaction on every member", func() bool {
		for _, s := range c.members {
			if s.Status().Compact < 20 {
				return false
			}
		}
		return true
	})
	if _, err := client.Get(ctx, "k", clientv3.WithRev(10)); err == nil {
		t.Error("revision 10 can still be read")
	}
}
