package replica

import (
	"encoding/binary"
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/state"
)

// These tests use the server's default sizes, divided by 256.
const (
	scaledQuota   = 8 << 20
	scaledBudget  = 4*scaledQuota + 4<<20
	scaledLogMin  = 1 << 20
	scaledPut     = 4 << 10 // the WAL batch of one put
	largeDisk     = 1 << 30
	putsPerReport = 32
)

// meteredMember is a leader whose writes and disk usage are measured at the file system.
type meteredMember struct {
	*member
	// space is the disk's size. If it is 0, the disk is unlimited and the member gets no DiskSpaceEvent.
	space int64
	// written counts bytes by file name extension. ".new" is zero-filling, and ".tmp" is snapshots.
	written map[string]int64
	peak    int64
	puts    int
	// lag is the number of puts that arrive while a snapshot is being written.
	lag, lagged int
}

func newMetered(t testing.TB, members int, space int64, tweak func(*Config)) *meteredMember {
	c := newCluster(t, members, func(cfg *Config) {
		cfg.QuotaBytes, cfg.DiskBudgetBytes, cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = scaledQuota, scaledBudget, scaledLogMin, 20
		if tweak != nil {
			tweak(cfg)
		}
	})
	m := &meteredMember{member: c.leader(), space: space, written: map[string]int64{}}
	m.fs.SetInjector(func(op disk.Op) disk.Fault {
		if op.Kind == disk.OpWrite {
			m.written[path.Ext(op.Name)] += op.Size
		}
		return disk.Fault{}
	})
	m.alter = func(ev Event) Event {
		m.peak = max(m.peak, m.fs.Used())
		return ev
	}
	m.still = func(ev Event) bool {
		done, ok := ev.(JobDoneEvent)
		return ok && done.Job.Name == "snapshot" && m.lagged < m.lag
	}
	return m
}

func (m *meteredMember) reportSpace() {
	if m.space > 0 {
		m.fs.SetSpace(m.space)
		m.queue = append(m.queue, DiskSpaceEvent{Bytes: m.space})
		m.c.settle()
	}
}

// putRandom puts an incompressible value that almost fills a WAL block.
func (m *meteredMember) putRandom(key string) {
	m.c.t.Helper()
	m.putValue(key, m.random(3704))
}

// random returns an incompressible value. The size must be a multiple of 8.
func (m *meteredMember) random(size int) string {
	value := make([]byte, 0, size)
	for len(value) < size {
		value = binary.LittleEndian.AppendUint64(value, m.rng.Uint64())
	}
	return string(value)
}

func (m *meteredMember) putValue(key, value string) {
	m.c.t.Helper()
	if m.puts%putsPerReport == 0 {
		m.reportSpace()
	}
	m.puts++
	m.mustPut(key, value)
	if len(m.held) == 0 {
		m.lagged = 0
	} else if m.lagged++; m.lagged >= m.lag {
		m.queue, m.held = append(m.queue, m.held...), nil
		m.c.settle()
	}
}

// grow adds keys until the state has the given size.
func (m *meteredMember) grow(bytes int64) {
	m.c.t.Helper()
	for m.r.Apply.state.Bytes() < bytes {
		m.putRandom(fmt.Sprint("cold", m.puts))
	}
}

// churn writes the given bytes of WAL, and leaves the state's size unchanged.
func (m *meteredMember) churn(bytes int64) {
	m.c.t.Helper()
	for i := range bytes / scaledPut {
		if i%16 == 15 {
			m.ask(write(&state.CompactRequest{Revision: m.r.Apply.state.Revision()}))
		} else {
			m.putRandom("hot")
		}
	}
}

// amplification returns the bytes that a churn of the given size writes, per byte of that size.
func (m *meteredMember) amplification(bytes int64) float64 {
	clear(m.written)
	m.churn(bytes)
	return float64(m.written[".wal"]+m.written[".spare"]+m.written[".new"]+m.written[".tmp"]) / float64(bytes)
}

func (m *meteredMember) files(suffix string) (n int) {
	names, _ := m.fs.List("/data")
	for _, name := range names {
		if strings.HasSuffix(name, suffix) {
			n++
		}
	}
	return n
}

func TestWriteAmplification(t *testing.T) {
	for _, c := range []struct {
		name             string
		state, space, by int64
		least, most      float64
	}{
		{"small state", scaledLogMin / 4, largeDisk, 0, 1.2, 1.5},
		{"half the quota", scaledQuota / 2, largeDisk, 0, 1.8, 2.3},
		{"half the quota on a disk of the documented size", scaledQuota / 2, scaledBudget, 0, 1.8, 2.5},
		{"unknown disk", scaledQuota / 4, 0, 0, 3.4, 4.2},
		{"short interval", scaledLogMin / 2, largeDisk, scaledLogMin / 4, 2.8, 3.6},
		{"long interval", scaledLogMin, largeDisk, 4 * scaledLogMin, 1.2, 1.5},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMetered(t, 1, c.space, func(cfg *Config) { cfg.SnapshotLogBytes = c.by })
			m.grow(c.state)
			interval := max(c.state, c.by, scaledLogMin)
			m.churn(3 * interval)
			if got := m.amplification(3 * interval); got < c.least || got > c.most {
				t.Errorf("%.2f bytes written per byte of WAL, want %.1f to %.1f: %v", got, c.least, c.most, m.written)
			}
			if c.space > 0 && m.written[".new"] > interval/8 {
				t.Errorf("%d bytes of zeros, although the WAL has reached its size", m.written[".new"])
			}
		})
	}
}

// The state grows to the quota in steps, each of which invalidates the size for which the last interval was chosen.
func TestDiskBudgetHolds(t *testing.T) {
	for name, by := range map[string]int64{"default interval": 0, "interval above the budget": largeDisk} {
		t.Run(name, func(t *testing.T) {
			m := newMetered(t, 1, largeDisk, func(cfg *Config) { cfg.SnapshotLogBytes = by })
			m.lag = scaledQuota / 3 / scaledPut
			for _, size := range []int64{scaledQuota * 3 / 4, scaledQuota} {
				m.grow(size)
				m.churn(3 * scaledQuota)
			}
			if m.peak > scaledBudget || m.peak < scaledBudget*3/4 {
				t.Errorf("peak of %d bytes, want most of the budget of %d", m.peak, scaledBudget)
			}
		})
	}
}

func TestSegmentFilesAreBounded(t *testing.T) {
	m := newMetered(t, 1, largeDisk, func(cfg *Config) { cfg.SnapshotLogBytes, cfg.SegmentFilesMax = largeDisk, 64 })
	most := 0
	for range 100 {
		m.churn(scaledLogMin / 8)
		most = max(most, m.files(".wal"))
	}
	if most > 64 || most < 48 {
		t.Errorf("up to %d segments, want almost 64", most)
	}
}

// A disk that suffices for a member that never defers a snapshot also suffices for a member that does.
func TestSmallDiskSuffices(t *testing.T) {
	for name, load := range map[string]func(*meteredMember){
		"steady": func(m *meteredMember) {
			m.grow(scaledQuota / 4)
			m.churn(scaledQuota)
		},
		"growing": func(m *meteredMember) {
			m.grow(scaledQuota / 4)
			m.churn(scaledQuota / 2)
			m.grow(scaledQuota * 3 / 4)
			m.churn(scaledQuota)
		},
		"light": func(m *meteredMember) {
			m.grow(scaledLogMin / 4)
			m.trickle(300)
		},
	} {
		t.Run(name, func(t *testing.T) {
			plain := newMetered(t, 1, 0, nil)
			load(plain)
			// The peak varies by a segment with the point in a segment at which a snapshot begins.
			for _, space := range []int64{plain.peak + 64<<10, plain.peak * 3 / 2} {
				m := newMetered(t, 1, space, nil)
				load(m) // fails if a put is refused
				if m.r.Core.snapshots.Status().NotBefore != 0 || m.r.Log.Stats().NoSpace > 0 {
					t.Errorf("a disk of %d bytes was full; without deferral, %d suffice", space, plain.peak)
				}
			}
		})
	}
}

// Another program slowly fills the disk of an idle member, up to the space that a member needs without deferral.
func TestShrinkingDiskReleasesWAL(t *testing.T) {
	start := func(space int64) *meteredMember {
		m := newMetered(t, 1, space, nil)
		m.grow(scaledQuota / 2)
		m.churn(scaledQuota)
		for begun := m.snapshotsBegun; m.snapshotsBegun == begun; {
			m.churn(16 * scaledPut)
		}
		m.churn(8 * scaledPut)
		return m
	}
	plain, m := start(0), start(largeDisk)
	for m.space = scaledBudget; m.space > plain.peak; m.space -= scaledLogMin {
		m.reportSpace()
	}
	m.space = plain.peak
	m.reportSpace()
	if free := m.space - m.fs.Used(); free < plain.peak-plain.fs.Used()-2*64<<10 {
		t.Errorf("%d bytes are free, but %d without deferral", free, plain.peak-plain.fs.Used())
	}
	m.churn(scaledQuota)
}

// A limit that the file system doesn't report, such as a user's quota, shows only when a write fails.
func TestFailedSnapshotReleasesSpares(t *testing.T) {
	m := newMetered(t, 1, largeDisk, nil)
	m.churn(2*scaledLogMin + scaledLogMin/8)
	if spares := m.files(".spare"); spares < 10 {
		t.Fatalf("%d spares after a compaction", spares)
	}
	m.fs.SetInjector(disk.FailOn(disk.OpWrite, "/snap/", 1, disk.Times, disk.ErrNoSpace))
	m.c.tick(200) // an early snapshot
	m.reportSpace()
	if spares := m.files(".spare"); spares > 4 || m.r.Core.snapshots.Status().NotBefore == 0 {
		t.Errorf("%d spares, next attempt at tick %d", spares, m.r.Core.snapshots.Status().NotBefore)
	}
}

func TestSmallStoreStaysSmall(t *testing.T) {
	var peak, idle [2]int64
	for i, space := range []int64{0, largeDisk} {
		m := newMetered(t, 1, space, nil)
		m.churn(5*scaledLogMin + scaledLogMin/4)
		m.trickle(100)
		peak[i], idle[i] = m.peak, m.fs.Used()
	}
	if peak[1] > peak[0]+2*64<<10 || idle[1] > idle[0] {
		t.Errorf("peak and idle size are %d and %d bytes on a large disk, and %d and %d without deferral", peak[1], idle[1], peak[0], idle[0])
	}
}

// trickle sends small puts, slowly enough to count as light load. With its mark, each takes two WAL blocks.
func (m *meteredMember) trickle(puts int) {
	m.c.t.Helper()
	for range puts {
		m.mustPut("trickle", "v")
		m.c.tick(60)
		m.reportSpace()
	}
}

func TestLightLoadWritesLittle(t *testing.T) {
	const puts, wal = 400, 400 * 2 * scaledPut
	m := newMetered(t, 1, largeDisk, nil)
	m.grow(scaledLogMin * 3 / 8)
	m.trickle(puts)
	clear(m.written)
	m.trickle(puts)
	if snapshots := m.written[".tmp"]; snapshots < wal/3 || snapshots > wal*2/3 || m.written[".new"] > wal/16 {
		t.Errorf("for %d bytes of WAL: %v", wal, m.written)
	}
}

// A leader keeps the entries after a snapshot that it is sending, but not for several long intervals.
func TestHungTransferStaysWithinBudget(t *testing.T) {
	m := newMetered(t, 3, largeDisk, func(cfg *Config) { cfg.SnapshotLogBytes = largeDisk })
	follower := m.c.follower()
	m.c.slow = func(*member, SnapshotOrder) {}
	follower.crash()
	m.churn(3 * scaledQuota)
	follower.start()
	m.c.tick(5)
	if len(m.r.Core.snapshots.Status().Outgoing) != 1 {
		t.Fatalf("transfers: %v", m.r.Core.snapshots.Status().Outgoing)
	}
	kept := m.r.Core.snapshots.Status().Outgoing[0].Index + 1
	m.churn(3 * scaledQuota / 2)
	if first := m.r.Core.node.FirstIndex(); first > kept {
		t.Errorf("the log starts at %d, but the follower will need %d", first, kept)
	}
	m.churn(3 * scaledQuota)
	if m.peak > scaledBudget-scaledQuota*3/2 {
		t.Errorf("peak of %d bytes leaves no room for a large snapshot in a budget of %d", m.peak, scaledBudget)
	}
}

// BenchmarkLightLoad runs the server's default sizes in virtual time: 64 MiB of data, and one put of 100 bytes per
// second. It counts the bytes written in the first day, and in the second.
func BenchmarkLightLoad(b *testing.B) {
	const day = 24 * 3600
	m := newMetered(b, 1, 1<<40, func(cfg *Config) {
		d := DefaultConfig()
		cfg.SegmentBytes, cfg.SnapshotLogBytesMin, cfg.CatchUpEntries = d.SegmentBytes, d.SnapshotLogBytesMin, d.CatchUpEntries
		cfg.QuotaBytes, cfg.DiskBudgetBytes, cfg.ScrubTicks = 2<<30, 9<<30, 0
	})
	m.grow(64 << 20)
	m.c.tick(300)
	for _, name := range []string{"first", "second"} {
		clear(m.written)
		for second := range day {
			m.mustPut("k", strings.Repeat("v", 100))
			m.c.tick(10)
			if second%3600 == 0 {
				m.ask(write(&state.CompactRequest{Revision: m.r.Apply.state.Revision()}))
				m.reportSpace()
			}
		}
		total := int64(0)
		for _, bytes := range m.written {
			total += bytes
		}
		b.ReportMetric(float64(total)/24/(1<<20), name+"-day-MiB/h")
		b.ReportMetric(float64(m.written[".tmp"])/24/(1<<20), name+"-day-snapshot-MiB/h")
	}
	b.ReportMetric(float64(m.peak)/(1<<20), "peak-MiB")
}
