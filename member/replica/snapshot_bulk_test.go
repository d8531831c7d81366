package replica

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-db/holdfast/member/state"
)

const bulkPut = 64 << 10

// putBulk overwrites one key with large, incompressible values that total the given bytes.
func (m *meteredMember) putBulk(bytes int) {
	m.c.t.Helper()
	for range bytes / bulkPut {
		m.putValue("bulk", m.random(bulkPut))
	}
}

func (m *meteredMember) compactAll() {
	m.ask(write(&state.CompactRequest{Revision: m.r.Apply.state.Revision()}))
	m.c.tick(1)
}

func TestBulkValuesDeferSnapshotUntil(t *testing.T) {
	for name, end := range map[string]func(*meteredMember){
		"compaction":   (*meteredMember).compactAll,
		"light load":   func(m *meteredMember) { m.trickle(8) },
		"small values": func(m *meteredMember) { m.grow(m.r.Apply.state.Bytes() + scaledLogMin) },
		"disk budget":  func(m *meteredMember) { m.putBulk(3 * scaledLogMin) },
		"disk fills":   func(m *meteredMember) { m.space = 2 * scaledQuota; m.reportSpace() },
	} {
		t.Run(name, func(t *testing.T) {
			m := newMetered(t, 2, largeDisk, nil)
			m.putBulk(4 * scaledLogMin)
			if m.written[".tmp"] > 0 {
				t.Fatalf("a snapshot copied the WAL: %v", m.written)
			}
			end(m)
			if m.written[".tmp"] == 0 {
				t.Error("no snapshot")
			}
		})
	}
}

func TestLargeValuesThatDeferNoSnapshot(t *testing.T) {
	for name, c := range map[string]struct {
		members         int
		space, interval int64
		random          int // bytes of each value; the rest is text
	}{
		"text":                {2, largeDisk, 0, 0},
		"half text":           {2, largeDisk, 0, bulkPut / 2},
		"operator's interval": {2, largeDisk, scaledLogMin, bulkPut},
		"unknown disk":        {2, 0, 0, bulkPut},
		"sole member":         {1, largeDisk, 0, bulkPut},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMetered(t, c.members, c.space, func(cfg *Config) { cfg.SnapshotLogBytes = c.interval })
			for range scaledLogMin/bulkPut + 1 {
				m.putValue("key", m.random(c.random)+strings.Repeat("text", (bulkPut-c.random)/4))
			}
			if m.written[".tmp"] == 0 {
				t.Error("no snapshot")
			}
		})
	}
}

// The state is large but its snapshot is small, so loading a snapshot is much faster than replaying a WAL of the state's size.
func TestCompactedBulkValuesDeferNoSnapshot(t *testing.T) {
	m := newMetered(t, 2, largeDisk, nil)
	for i := range 4 * scaledLogMin / bulkPut {
		m.putValue(fmt.Sprint("cold", i), strings.Repeat("v", bulkPut))
	}
	before := m.snapshotsBegun
	for range 24 {
		m.putBulk(scaledLogMin / 4)
		m.compactAll()
	}
	if n := m.snapshotsBegun - before; n < 5 {
		t.Errorf("%d snapshots in 6 intervals", n)
	}
}

// A restart checks the WAL before the newest snapshot too, so the next snapshot must release that WAL in time.
func TestObsoleteWALEndsBulkDeferral(t *testing.T) {
	m := newMetered(t, 2, largeDisk, nil)
	m.putBulk(4 * scaledLogMin)
	m.compactAll()
	clear(m.written)
	m.putBulk(scaledLogMin + bulkPut)
	if m.written[".tmp"] == 0 {
		t.Error("no snapshot")
	}
}

func TestBulkValuesSurviveWithoutSnapshot(t *testing.T) {
	m := newMetered(t, 3, largeDisk, nil)
	follower := m.c.follower()
	follower.crash()
	m.putBulk(4 * scaledLogMin)
	value, hash := m.get("bulk"), m.r.Apply.state.Store().Hash()
	m.crash()
	m.start()
	m.reportSpace()
	follower.start()
	m.c.leader()
	m.c.tick(5)
	for _, restarted := range []*member{m.member, follower} {
		if restarted.get("bulk") != value || restarted.r.Apply.state.Store().Hash() != hash {
			t.Errorf("member %d has another state", restarted.id)
		}
	}
	if m.snapshotsBegun > 0 {
		t.Error("the restart ended the deferral")
	}
}

func TestDiskBudgetHoldsForBulkValues(t *testing.T) {
	m := newMetered(t, 2, largeDisk, nil)
	m.lag = scaledQuota / 3 / bulkPut
	for range 4 {
		m.putBulk(scaledQuota - 2*bulkPut)
		m.compactAll()
	}
	if m.peak > scaledBudget {
		t.Errorf("peak of %d bytes in a budget of %d", m.peak, scaledBudget)
	}
}

// A leader keeps the entries after a snapshot that it is sending, but a bulk interval counts as a long interval.
func TestHungTransferStaysWithinBudgetForBulkValues(t *testing.T) {
	m := newMetered(t, 3, largeDisk, nil)
	follower := m.c.follower()
	m.c.slow = func(*member, SnapshotOrder) {}
	follower.crash()
	m.churn(3 * scaledLogMin)
	follower.start()
	m.c.tick(5)
	if len(m.r.Core.snapshots.Status().Outgoing) != 1 {
		t.Fatalf("transfers: %v", m.r.Core.snapshots.Status().Outgoing)
	}
	m.lag = scaledQuota / 3 / bulkPut
	for m.r.Apply.state.Bytes() < scaledQuota-2*bulkPut {
		m.putValue(fmt.Sprint("cold", m.puts), m.random(bulkPut))
	}
	m.churn(2 * scaledQuota)
	if m.peak > scaledBudget {
		t.Errorf("peak of %d bytes in a budget of %d", m.peak, scaledBudget)
	}
}

// fullBlocks is the size of a bulk value that almost fills its last WAL block. Padding would count among the other writes.
const fullBlocks = 2*bulkPut - 512

func TestIdleMemberCopiesBulkValues(t *testing.T) {
	// The last load is too short for a second early snapshot.
	for name, loads := range map[string][]int{"early snapshot": {2}, "deferred snapshot": {12}, "second load": {6, 9}} {
		t.Run(name, func(t *testing.T) {
			m := newMetered(t, 2, largeDisk, nil)
			for _, puts := range loads {
				for range puts {
					m.putValue("bulk", m.random(fullBlocks))
				}
				m.c.tick(250)
			}
			if covered, applied := m.r.Core.Snapshot().Index, m.r.Core.applied; covered != applied {
				t.Errorf("after 25 idle seconds, a snapshot covers %d of %d entries", covered, applied)
			}
		})
	}
}

// A value every five seconds is neither a light load nor a bulk load.
func TestBulkDeferralLastsOneMinute(t *testing.T) {
	m := newMetered(t, 2, largeDisk, nil)
	m.putBulk(scaledLogMin)
	seconds := 0
	for ; m.snapshotsBegun == 0 && seconds < 120; seconds += 5 {
		m.putValue("bulk", m.random(fullBlocks))
		m.c.tick(50)
	}
	if seconds != 60 {
		t.Errorf("%d snapshots after %d s, want the first after 60 s", m.snapshotsBegun, seconds)
	}
}
