package server

import (
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A rejoining member whose disk has no room for the cluster's data says so, names the command
// that makes room, and continues by itself.
func TestNoRoomToRejoin(t *testing.T) {
	t.Parallel()
	for lacks, tt := range map[string]struct {
		snapshotEvery int64
		fill          func(*disk.Mem)
	}{
		"another WAL segment": {1 << 30, func(mem *disk.Mem) { mem.SetSpace(20 << 20) }},
		"the leader's snapshot": {2 << 20, func(mem *disk.Mem) {
			mem.SetInjector(func(op disk.Op) disk.Fault {
				if op.Kind == disk.OpWrite && strings.Contains(op.Name, "/snap/") {
					return disk.Fault{Err: disk.ErrNoSpace}
				}
				return disk.Fault{}
			})
		}},
	} {
		t.Run(lacks, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, func(cfg *Config) {
				cfg.Seams.SnapshotLogBytes, cfg.CatchUpEntries = tt.snapshotEvery, 1
				cfg.Seams.FS, cfg.DataDir = disk.NewMem(), "data"
			})
			c.put("before")
			c.halt(2)
			cli := c.client(0, 1)
			for range 28 {
				if _, err := cli.Put(within(t, poll.Limit), "large", strings.Repeat("x", 1<<20)); err != nil {
					t.Fatal(err)
				}
			}
			mem := disk.NewMem()
			tt.fill(mem)
			c.configs[2].Seams.FS = mem
			c.start(2)
			url := c.configs[2].ListenClientURLs
			c.await("the reason", func() bool {
				got := fetch(t, url+"/readyz")
				return strings.Contains(got, "[no-room-to-rejoin]") && strings.Contains(got, lacks) && strings.Contains(got, "holdfast set-aside delete")
			})
			c.await("the condition in the metric", func() bool { // disk-stalled replaces the condition during a slow write
				return strings.Contains(fetch(t, url+"/metrics"), `holdfast_condition{code="no-room-to-rejoin"} 1`)
			})
			mem.SetInjector(nil)
			mem.SetSpace(1 << 30)
			c.await("readiness", func() bool {
				return fetch(t, url+"/readyz") == "200 ok\n" && !strings.Contains(fetch(t, url+"/conditions"), "no space")
			})
		})
	}
}

// A follower stores only a few of the snapshots that don't fit, and the leader logs only the first failure.
func TestFutileTransfersBackOff(t *testing.T) {
	t.Parallel()
	logs := &syncBuffer{}
	c := newCluster(t, 3, inMemory, func(cfg *Config) {
		cfg.Seams.SnapshotLogBytes, cfg.CatchUpEntries = 2<<20, 1
		cfg.Logger = slog.New(slog.NewTextHandler(logs, nil))
	})
	c.halt(2)
	putMiB(t, c.client(0, 1), 12)
	var transfers atomic.Int64
	mem := c.configs[2].Seams.FS.(*disk.Mem)
	mem.SetInjector(func(op disk.Op) disk.Fault {
		if op.Kind != disk.OpWrite || !strings.HasSuffix(op.Name, ".part") {
			return disk.Fault{}
		}
		transfers.Add(1)
		return disk.Fault{Err: disk.ErrNoSpace}
	})
	c.start(2)

	// The follower may try any one offer on a slow machine, but its delay outgrows the time between two offers.
	c.await("declined offers", func() bool {
		return c.failedOffers(t, 0)+c.failedOffers(t, 1) >= transfers.Load()+3
	})
	for _, message := range []string{"sending snapshot", "cannot send snapshot"} {
		if lines := strings.Count(logs.String(), message); lines > 2 { // one for each possible leader
			t.Errorf("%d lines say %q", lines, message)
		}
	}
	c.await("the follower's first logged failure", func() bool { return snapshotFailures(logs.String()) > 0 })
	if lines := snapshotFailures(logs.String()); lines > transfers.Load() {
		t.Errorf("the follower has logged %d failures for %d transfers:\n%s", lines, transfers.Load(), logs.String())
	}
	mem.SetInjector(nil)
	c.ready(2)
}

// snapshotFailures counts the lines of a log that report a failed or declined inbound snapshot. Other connections log the
// same message: a member that stops with unread bytes resets its connections.
func snapshotFailures(log string) (count int64) {
	for line := range strings.Lines(log) {
		_, details, found := strings.Cut(line, "inbound peer connection failed")
		if found && strings.Contains(details, "snapshot") {
			count++
		}
	}
	return count
}

// failedOffers returns the number of member i's snapshot transfers that have failed.
func (c *cluster) failedOffers(t *testing.T, i int) (count int64) {
	for line := range strings.Lines(fetch(t, c.configs[i].ListenClientURLs+"/metrics")) {
		if strings.HasPrefix(line, "etcd_network_snapshot_send_failures{") {
			value, _ := strconv.ParseInt(strings.Fields(line)[1], 10, 64)
			count += value
		}
	}
	return count
}
