package server

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
)

// Where a commit takes longer than the request timeout, publishing succeeds once an earlier
// attempt has committed.
func TestPublishOutlastsTheRequestTimeout(t *testing.T) {
	t.Parallel()
	mem, release := disk.NewMem(), make(chan struct{})
	defer close(release)
	var slow atomic.Bool
	mem.SetInjector(func(op disk.Op) (f disk.Fault) {
		if op.Kind == disk.OpSync && slow.Load() {
			f.Wait = func() error { <-release; return nil }
		}
		return f
	})
	c := newCluster(t, 1, func(cfg *Config) { cfg.Seams.FS, cfg.DataDir, cfg.HeartbeatMS, cfg.ElectionMS = mem, "data", 10, 100 })
	s, ctx := c.members[0], within(t, time.Minute)
	if s.published(ctx, &state.MemberAttributesRequest{Member: s.MemberID(), Name: "n1", ClientURLs: []string{"http://old:2379"}}) {
		t.Error("other client URLs count as published")
	}
	slow.Store(true)
	if err := s.publish(ctx, "n1"); err != nil {
		t.Errorf("publish: %v", err)
	}
}
