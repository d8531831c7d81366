package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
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
	u := newUnderLoad(t, serverBinary, "--test-disk=control=disk.control")
	if err := u.chooseVictim(t.Context()); err != nil {
		t.Fatal(err)
	}
	leader := u.others[0]
	if err := os.WriteFile(filepath.Join(leader.Dir, "disk.control"), []byte("full"), 0o600); err != nil {
		t.Fatal(err)
	}
	// The log has up to two segments in reserve.
	for written := int64(0); written <= 3*u.server.segmentBytes && must(leads(t.Context(), leader))(t); written += 1 << 20 {
		if err := fill(t.Context(), []*proc.Member{u.victim}, 1<<20); err != nil {
			t.Fatal(err)
		}
	}
	// The followers commit without the leader's disk, so the leader may reach the end of its reserve later.
	poll.Until(t, "the full member to give up leadership", func() bool { return !must(leads(t.Context(), leader))(t) })
	u.load.awaitWrites(50)
	if err := os.Remove(filepath.Join(leader.Dir, "disk.control")); err != nil {
		t.Fatal(err)
	}
	u.end(leader)
	return u.load
}

// must(f())(t) returns the value of f, or ends the test if f returned an error.
func must[V any](v V, err error) func(testing.TB) V {
	return func(t testing.TB) V {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}
