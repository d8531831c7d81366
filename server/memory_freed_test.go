package server

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // the second collection empties pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// A delete and a compaction free the data that a start has loaded, without any later write: a member whose memory is
// full accepts none.
func TestCompactionFreesRecoveredData(t *testing.T) {
	const values, valueBytes = 24, 1_000_000
	for _, members := range []int{1, 3} {
		for source, snapshotLogBytes := range map[string]int64{"WAL": 1 << 30, "snapshot": 8 << 20} {
			t.Run(fmt.Sprint(members, " members, ", source), func(t *testing.T) {
				c := newCluster(t, members, func(cfg *Config) { cfg.Seams.SnapshotLogBytes = snapshotLogBytes })
				ctx, empty := within(t, 5*time.Minute), liveHeap()
				must := func(_ any, err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				cli := c.client()
				for i := range values {
					must(cli.Put(ctx, fmt.Sprint("k", i), strings.Repeat("v", valueBytes)))
				}
				cli.Close()
				c.stop()
				for i := range members {
					c.start(i)
				}
				for i := range members {
					c.ready(i)
				}
				cli = c.client(0)
				deleted, err := cli.Delete(ctx, "k", clientv3.WithPrefix())
				must(deleted, err)
				for i := range members {
					must(c.client(i).Get(ctx, "a")) // the view of a finished read must not stay either
				}
				must(cli.Compact(ctx, deleted.Header.Revision))
				// Raft keeps 8 MiB of recent entries. If the stop interrupted a snapshot, the member writes the snapshot
				// again, and then keeps 3 MiB of buffers. The deleted values alone would take 23 MiB.
				limit := int64(members) * 15 << 20
				poll.Within(t, poll.Limit, func() error {
					if held := liveHeap() - empty; held > limit {
						return fmt.Errorf("empty members hold %d MiB more than before the puts, want at most %d", held>>20, limit>>20)
					}
					return nil
				})
			})
		}
	}
}
