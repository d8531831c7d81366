package server

import (
	"crypto/rand"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// The counters of bytes written must match the writes that reach the file system. The test also shows that
// SnapshotWALBytes takes effect: by default, no snapshot would be due.
func TestBytesWrittenByCause(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	const superAtOpen = 16 << 10 // before the counters start, Open erases two blocks, and then writes both
	seen, mem := map[string]float64{".wal": 0, ".new": 0, ".snap.tmp": 0, "/super": -superAtOpen}, disk.NewMem()
	mem.SetInjector(func(op disk.Op) disk.Fault {
		mu.Lock()
		defer mu.Unlock()
		for suffix := range seen {
			if op.Kind == disk.OpWrite && strings.HasSuffix(op.Name, suffix) {
				seen[suffix] += float64(op.Size)
			}
		}
		return disk.Fault{}
	})
	c := newCluster(t, 1, func(cfg *Config) { cfg.Seams.FS, cfg.DataDir, cfg.SnapshotWALBytes = mem, "data", 1<<20 })
	const puts, size = 12, 100_000
	cli, data := c.client(0), make([]byte, size)
	for range puts {
		rand.Read(data)
		if _, err := cli.Put(within(t, time.Minute), "k", string(data)); err != nil {
			t.Fatal(err)
		}
	}
	written := func(cause string) float64 {
		sum, _ := value(gather(t, c.members[0])["holdfast_disk_written_bytes_total"], "cause="+cause)
		return sum
	}
	poll.Within(t, poll.Limit, func() error {
		counted := map[string]float64{
			".wal": written("wal_entries") + written("wal_padding") + written("wal_marks"),
			".new": written("wal_preallocation"), ".snap.tmp": written("snapshot"), "/super": written("wal_superblock"),
		}
		mu.Lock()
		defer mu.Unlock()
		if !maps.Equal(counted, seen) || written("snapshot") < size || written("wal_marks") == 0 {
			return fmt.Errorf("the counters have %v, and the file system saw %v", counted, seen)
		}
		return nil
	})
	if got := written("wal_entries"); got < puts*size || got > puts*size+4096 {
		t.Errorf("%v bytes of entries for %d bytes of values", got, puts*size)
	}
}
