package replica

import (
	"fmt"
	"sort"
	"testing"
)

// smallVolume is a volume of 256 MiB, less the file system's own blocks, at the scale of snapshot_schedule_test.go.
const smallVolume = 220 << 12

// scaledCatchUp keeps as many entries for followers as the server does, which is more than a small volume holds.
func scaledCatchUp(cfg *Config) { cfg.CatchUpEntries = DefaultConfig().CatchUpEntries }

// limitAll gives every member a volume of the given size, and reports that size.
func (c *cluster) limitAll(space int64) {
	for _, m := range c.nodes {
		m.fs.SetSpace(space)
		m.queue = append(m.queue, DiskSpaceEvent{Bytes: space})
	}
	c.settle()
}

// wantNeverFull fails if a member has ever lacked space.
func (c *cluster) wantNeverFull() {
	c.t.Helper()
	for _, m := range c.nodes {
		if s := m.r.Core.snapshots.Status(); s.NotBefore != 0 || m.r.Log.Stats().NoSpace > 0 {
			c.t.Errorf("member %d: %d segments found no room; a snapshot failed before tick %d", m.id, m.r.Log.Stats().NoSpace, s.NotBefore)
		}
	}
}

// The sizes are those of capacity.md: five times the data with its history, plus 128 MiB.
func TestSmallVolumeNeverFills(t *testing.T) {
	const history = 16 * scaledPut
	for _, members := range []int{1, 3} {
		for _, data := range []int64{40 << 10, 256 << 10, 1 << 20} {
			t.Run(fmt.Sprintf("%d members, %d bytes", members, data), func(t *testing.T) {
				volume := 5*(data+history) + 128<<12
				m := newMetered(t, members, volume, scaledCatchUp)
				m.c.limitAll(volume)
				m.lag = int((data + history) / 2 / scaledPut)
				m.grow(data)
				m.churn(3 * volume)
				m.c.wantNeverFull()
				if got := len(m.snapshots()); got < 2 {
					t.Errorf("%d snapshots", got)
				}
			})
		}
	}
}

// With enough space, the member takes the same snapshots and keeps the same log as with an unknown size.
func TestEnoughRoomChangesNothing(t *testing.T) {
	history := func(space int64) (steps []string) {
		m := newMetered(t, 1, space, nil)
		m.grow(40 << 10)
		for range 20 {
			m.churn(scaledLogMin / 4)
			steps = append(steps, fmt.Sprint(m.r.Core.Snapshot(), m.r.Log.Stats().First))
		}
		return steps
	}
	want := fmt.Sprint(history(0))
	for _, space := range []int64{768 << 12, largeDisk, 1 << 60} {
		if got := fmt.Sprint(history(space)); got != want {
			t.Errorf("on %d bytes: %s, want %s", space, got, want)
		}
	}
}

// A file system that reports far too little space causes no refusal, and no more snapshots than the shortest usual interval.
func TestFalseSizeRefusesNothing(t *testing.T) {
	m := newMetered(t, 1, 0, nil)
	m.queue = append(m.queue, DiskSpaceEvent{Bytes: 4096})
	m.grow(scaledLogMin)
	if got := m.amplification(2 * scaledLogMin); got > 7 {
		t.Errorf("%.1f bytes written per byte of WAL: %v", got, m.written)
	}
}

// A follower takes longer for a snapshot, and for the entries after it, than the leader's short intervals last.
func TestSlowFollowerCatchesUpOnSmallVolume(t *testing.T) {
	const volume = 2 * smallVolume
	m := newMetered(t, 3, volume, nil)
	m.c.limitAll(volume)
	follower := m.c.follower()
	follower.crash()
	m.churn(2 * volume)
	for begun := m.snapshotsBegun; m.snapshotsBegun == begun; {
		m.churn(16 * scaledPut)
	}
	var orders []SnapshotOrder
	m.c.slow = func(_ *member, o SnapshotOrder) { orders = append(orders, o) }
	follower.start()
	m.c.tick(5)
	if len(orders) != 1 {
		t.Fatalf("transfers: %v", orders)
	}
	ok, _ := m.stream(orders[0])
	m.queue = append(m.queue, SnapshotSentEvent{To: follower.id, Last: orders[0].Last, OK: ok})
	follower.still = func(ev Event) bool { return PersistOf(ev) != nil && len(PersistOf(ev).Entries) > 0 }
	for begun := m.snapshotsBegun; m.snapshotsBegun < begun+2; {
		m.churn(16 * scaledPut)
		m.c.tick(3)
	}
	if first := m.r.Core.node.FirstIndex(); first > orders[0].Last.Index+1 {
		t.Errorf("the log starts at %d, but the follower has only %d", first, orders[0].Last.Index)
	}
	follower.still = nil
	follower.queue = append(follower.queue, follower.held...)
	m.c.checkEqual()
	if len(orders) != 1 {
		t.Errorf("transfers: %v", orders)
	}
}

// The entries for a follower never fill the leader's volume.
func TestHungTransferLeavesRoom(t *testing.T) {
	m := newMetered(t, 3, smallVolume, scaledCatchUp)
	m.c.limitAll(smallVolume)
	follower := m.c.follower()
	follower.crash()
	m.churn(2 * smallVolume)
	m.c.slow = func(*member, SnapshotOrder) {}
	follower.start()
	m.c.tick(5)
	m.churn(3 * smallVolume)
	m.c.wantNeverFull()
}

// Spares that were kept for a small state must not take the space of a larger state's snapshot.
func TestSparesYieldToGrowingState(t *testing.T) {
	const volume = 4 * smallVolume
	m := newMetered(t, 1, volume, nil)
	m.churn(2 * volume)
	m.grow(volume / 5)
	m.churn(volume)
	m.c.wantNeverFull()
}

// BenchmarkSmallestVolume finds, to 8 MiB, the smallest volume that a member with the server's default sizes never
// fills. The data is incompressible, and is overwritten until three times the volume's size is written. Clients write
// half of the data's size during each snapshot.
func BenchmarkSmallestVolume(b *testing.B) {
	const step, value = 8 << 20, 32 << 10
	for _, data := range []int64{10 << 20, 50 << 20} {
		fills := func(volume int64) bool {
			m := newMetered(b, 1, volume, func(cfg *Config) {
				d := DefaultConfig()
				cfg.SegmentBytes, cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = d.SegmentBytes, d.SnapshotLogBytesMin, d.CatchUpEntries
				cfg.QuotaBytes, cfg.DiskBudgetBytes, cfg.ScrubTicks = 2<<30, 9<<30, 0
			})
			m.lag = int(data / 2 / value)
			for i := range 3 * volume / value {
				if m.r.Core.snapshots.Status().NotBefore != 0 || m.r.Log.Stats().NoSpace > 0 {
					return true
				}
				m.putValue(fmt.Sprint(i%(data/value)), m.random(value))
				if i%16 == 15 {
					m.compactHistory()
				}
			}
			return false
		}
		b.Run(fmt.Sprintf("data=%dMiB", data>>20), func(b *testing.B) {
			least := (3*data + 32<<20) / step
			steps := sort.Search(int((2*data+128<<20)/step), func(i int) bool { return !fills((least + int64(i)) * step) })
			b.ReportMetric(float64((least+int64(steps))*step>>20), "volume-MiB")
		})
	}
}

// Even the usual four spares must go if the disk shrinks so far that they would take a snapshot's space.
func TestSparesYieldToShrinkingDisk(t *testing.T) {
	m := newMetered(t, 1, largeDisk, nil)
	m.grow(256 << 10)
	m.churn(2*scaledLogMin + scaledLogMin/8)
	before := m.files(".spare")
	m.still = BeginsSnapshot
	m.queue = append(m.queue, DiskSpaceEvent{Bytes: m.fs.Used() - int64(before)*64<<10})
	m.c.settle()
	if after := m.files(".spare"); before < 4 || after > 1 {
		t.Errorf("%d spares, then %d", before, after)
	}
}

// A volume that holds only the WAL needs no space for the next snapshot.
func TestWALMayFillItsOwnVolume(t *testing.T) {
	const volume = 4 << 20
	m := newMetered(t, 1, 0, func(cfg *Config) { cfg.LogHasOwnVolume = true })
	m.grow(1 << 20)
	core := m.r.Core
	m.queue = append(m.queue, DiskSpaceEvent{Bytes: volume + core.snapshots.Status().OlderBytes + core.snapshots.Status().Bytes})
	m.c.settle()
	if got, want := core.snapshots.Status().SegmentFiles, int(volume/core.cfg.SegmentBytes); got != want {
		t.Errorf("room for %d segments, want %d", got, want)
	}
}
