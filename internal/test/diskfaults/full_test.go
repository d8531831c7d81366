package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/proc"
)

// TestLeaderWithFullDisk: leadership goes to a member that has room, and clients hardly notice.
func TestLeaderWithFullDisk(t *testing.T) {
	t.Parallel()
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
	for deadline := time.Now().Add(5 * time.Second); must(leads(t.Context(), leader))(t); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the full member still leads")
		}
	}
	time.Sleep(time.Second)
	if err := os.Remove(filepath.Join(leader.Dir, "disk.control")); err != nil {
		t.Fatal(err)
	}
	u.end(leader)
	if slowest := slices.Max(u.load.slowest[:]); slowest > 5*time.Second { // a tenth of a second on an idle machine
		t.Errorf("a write took %v", slowest)
	}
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
