package torture

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startNemesis starts a cluster without clients, on which the test calls the actions itself.
func startNemesis(t *testing.T, members int, faults ...Fault) *nemesis {
	t.Helper()
	t.Setenv("ETCD_CLIENT_DEBUG", "fatal")
	t.Setenv(proc.BinaryVariable, "") // the tests depend on Holdfast's test disk and exit codes
	c := Defaults()
	c.Dir, c.Members, c.Faults = t.TempDir(), members, faults
	var err error
	if c.Binary, err = proc.ServerUnderTest(t.Context(), c.Dir); err != nil {
		t.Fatal(err)
	}
	r, err := begin(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.stop)
	return &nemesis{rig: r.rig, random: rand.New(rand.NewPCG(1, 1)), config: c}
}

// A start on a full disk may fail by design. A fault that fills the disk must not leave that failure to the next action,
// which would report a crash.
func TestFullDiskFaultsLeaveTheMemberServing(t *testing.T) {
	n := startNemesis(t, 1, FailDisk)
	// Without its data, the member has no preallocated WAL segment with which it could start.
	if err := errors.Join(n.kill(0), n.cluster.Members[0].Wipe(), n.start(0), n.fillDisk(t.Context()), n.awaitReady(0)); err != nil {
		t.Fatalf("a full disk directly after a start: %v", err)
	}
	if err := errors.Join(n.startOnFullDisk(t.Context()), n.awaitReady(0)); err != nil {
		t.Fatalf("a start on a full disk: %v", err)
	}
}

// A new member exits by design if no peer responds. That is no crash either.
func TestJoinOutlastsUnreachablePeers(t *testing.T) {
	n := startNemesis(t, 3, Churn)
	m, ctx := n.cluster.Members[2], t.Context()
	c := &changer{client: n.clients.admin(0), url: m.PeerURL}
	if err := errors.Join(c.remove(ctx), n.killIfRunning(2), m.Wipe(), c.add(ctx, false), n.kill(0, 1)); err != nil {
		t.Fatal(err)
	}
	m.SetExtra("--initial-cluster-state=existing")
	if err := n.start(2); err != nil {
		t.Fatal(err)
	}
	<-m.Exited()
	if m.ExitCode() != exitConfig {
		t.Fatalf("exit code %d without peers, want %d", m.ExitCode(), exitConfig)
	}
	if err := errors.Join(n.start(0, 1), n.awaitJoin(ctx, 2)); err != nil {
		t.Fatal(err)
	}
	// After awaitJoin, the next action may kill the member, which must not need to join again.
	if err := errors.Join(n.kill(0, 1, 2), n.start(2, 0, 1), n.awaitReady(2)); err != nil {
		t.Fatal(err)
	}
	if log, err := m.Log(); err != nil || bytes.Contains(log, []byte("joining a running cluster")) {
		t.Errorf("the member joined a second time (%v):\n%s", err, log)
	}
}
