package diskfaults

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestLeaderWithFullDisk: leadership goes to a member that has space. Writes continue while the disk is full, and no
// write waits for the request timeout.
func TestLeaderWithFullDisk(t *testing.T) {
	t.Parallel()
	if l := fillLeadersDisk(t); slices.Max(l.timeouts[:]) > 0 {
		t.Errorf("writes timed out, by client: %v", l.timeouts)
	}
}

// BenchmarkLeaderWithFullDisk reports the slowest write while a leader's disk fills up, and fails if a write takes
// more than 5 seconds.
func BenchmarkLeaderWithFullDisk(b *testing.B) {
	var slowest time.Duration
	for b.Loop() {
		slowest = max(slowest, slices.Max(fillLeadersDisk(b).slowest[:]))
	}
	b.ReportMetric(slowest.Seconds()*1000, "ms/slowest-write")
	if slowest > 5*time.Second {
		b.Errorf("a write took %v", slowest)
	}
}

// fillLeadersDisk fills the disk of a leader under load, frees the disk again, and returns the finished load.
func fillLeadersDisk(t testing.TB) *load {
	return runUnderLoad(t, "control=disk.control", func(u *underLoad) int {
		u.chooseVictim()
		leader := u.others[0]
		control := filepath.Join(u.Member(leader).Dir, "disk.control")
		u.Must("fill the disk", os.WriteFile(control, []byte("full"), 0o600))
		// The log has up to two segments in reserve.
		for written := int64(0); written <= 3*u.server.segmentBytes && u.leads(leader); written += 1 << 20 {
			u.fill(1<<20, u.victim)
		}
		// The followers commit without the leader's disk, so the leader may reach the end of its reserve later.
		poll.Until(t, "the full member to give up leadership", func() bool { return !u.leads(leader) })
		u.load.awaitWrites(50)
		u.Must("free the disk", os.Remove(control))
		return leader
	})
}
