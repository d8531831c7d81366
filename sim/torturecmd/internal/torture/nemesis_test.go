package torture

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// A start on a full disk may fail by design. A fault that fills the disk must not leave that failure to the next action,
// which would report a crash.
func TestFullDiskFaultsLeaveTheMemberServing(t *testing.T) {
	t.Setenv(proc.BinaryVariable, "") // only Holdfast has a test disk
	c := Defaults()
	c.Dir, c.Members, c.Faults = t.TempDir(), 1, []Fault{FailDisk}
	var err error
	if c.Binary, err = proc.ServerUnderTest(t.Context(), c.Dir); err != nil {
		t.Fatal(err)
	}
	r, err := begin(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer r.stop()
	n := &nemesis{rig: r.rig, random: rand.New(rand.NewPCG(1, 1)), config: c}

	// Without its data, the member has no preallocated WAL segment with which it could start.
	if err := errors.Join(n.kill(0), n.cluster.Members[0].Wipe(), n.start(0), n.fillDisk(t.Context()), n.awaitReady(0)); err != nil {
		t.Fatalf("a full disk directly after a start: %v", err)
	}
	if err := errors.Join(n.startOnFullDisk(t.Context()), n.awaitReady(0)); err != nil {
		t.Fatalf("a start on a full disk: %v", err)
	}
}
