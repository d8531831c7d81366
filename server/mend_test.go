package server

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/raft"
)

// A member was away, and comes back with a damaged log when the others have compacted what it
// lacks. One of them is down by now. With the snapshot of the last one there is a quorum again.
func TestDamagedMemberTakesSnapshot(t *testing.T) {
	t.Parallel()
	var logs syncBuffer
	c := newCluster(t, 3, comparingOften, func(cfg *Config) {
		cfg.Seams.SnapshotLogBytes = 8 << 20
		cfg.CatchUpEntries, cfg.Logger = 1, slog.New(slog.NewTextHandler(&logs, nil))
	})
	for i := range 30 {
		c.put(fmt.Sprint(i))
	}
	c.halt(2)
	overwrite(t, filepath.Join(c.configs[2].DataDir, "member/wal/0000000000000001.wal"), 20*4096, make([]byte, 3*4096))
	large := strings.Repeat("x", 1<<20)
	cli := c.client(0, 1)
	for i := range 40 { // two snapshots, and a segment of 16 MiB less
		if _, err := cli.Put(within(t, poll.Limit), "large", large+fmt.Sprint(i)); err != nil {
			t.Fatal(err)
		}
	}
	c.await("compaction of the log", func() bool { return len(glob(t, c.configs[0].DataDir, "member/wal/0000000000000001.wal")) == 0 })
	c.halt(1)
	c.start(2)
	c.ready(2)
	c.put("with it", 0, 2)
	if !strings.Contains(logs.String(), "installed a snapshot to repair") {
		t.Error("the log was mended without a snapshot")
	}
	if !strings.Contains(logs.String(), `certificate="" snapshot-index=`) {
		t.Error("the read of the snapshot was not logged")
	}
	copied := func() raft.Index { return c.members[2].member.StateHashes().Copied }
	if copied() == 0 {
		t.Error("its state would count beside that of the member which it comes from")
	}
	c.start(1)
	c.ready(1)
	c.await("confirmation of its state", func() bool { c.put("more"); return copied() == 0 })
}

// Each member's log has lost other entries, so none can start, and there is no quorum that
// could take one in again. They mend their logs from each other.
func TestDamagedMembersMendEachOther(t *testing.T) {
	t.Parallel()
	var logs syncBuffer
	c := newCluster(t, 3, func(cfg *Config) { cfg.Logger = slog.New(slog.NewTextHandler(&logs, nil)) })
	value := string(make([]byte, 500))
	for i := range 60 {
		c.put(fmt.Sprintf("%s%d", value, i))
	}
	for i := range c.members {
		c.halt(i)
	}
	for i, cfg := range c.configs {
		overwrite(t, filepath.Join(cfg.DataDir, "member/wal/0000000000000001.wal"), int64(15+15*i)*4096, make([]byte, 3*4096))
	}
	var all sync.WaitGroup
	for i := range c.members {
		all.Go(func() { c.startAgain(i) })
	}
	all.Wait()
	for i := range c.members {
		c.ready(i)
	}
	got, err := c.client().Get(within(t, poll.Limit), "k")
	if err != nil || len(got.Kvs) != 1 || got.Kvs[0].Version != 60 {
		t.Errorf("the key was written 60 times: %v, %v", got, err)
	}
	if mended := strings.Count(logs.String(), "WAL repair complete"); mended != 3 {
		t.Errorf("%d logs were mended", mended)
	}
	if reads := strings.Count(logs.String(), `"served a repair read" remote-addr=127.0.0.1:`); reads < 3 {
		t.Errorf("%d repair reads were logged", reads)
	}
	for i := range c.members {
		voters := 0
		c.await("committed configuration", func() bool { voters = c.voters(i); return voters > 0 }) // the status lags by a tick
		if voters != 3 {
			t.Errorf("member %d sees %d voters", i, voters)
		}
	}
}
