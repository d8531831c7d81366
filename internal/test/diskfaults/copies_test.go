package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestCopiesBesideCluster starts copies of all disks in reach of the cluster, as a restore drill or cloned machines do.
// Each copy ends and says who runs where; the members go on, and so do their clients.
func TestCopiesBesideCluster(t *testing.T) {
	t.Parallel()
	u := newUnderLoad(t, serverBinary)
	copies := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3})
	for i, m := range u.cluster.Members {
		if err := m.Stop(patience); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(copies.Members[i].DataDir, os.DirFS(m.DataDir)); err != nil {
			t.Fatal(err)
		}
		if err := m.Start(); err != nil {
			t.Fatal(err)
		}
		u.awaitBack(i)
	}
	u.load.end()
	u.load = startLoad(t, u.cluster.Members)
	if err := copies.StartAll(); err != nil {
		t.Fatal(err)
	}
	for _, m := range copies.Members {
		select {
		case <-m.Exited():
		case <-time.After(recoveryTime):
			t.Fatalf("the copy of %s still runs", m.Name)
		}
		if log := must(m.Log())(t); !strings.Contains(string(log), "another process runs as this member") {
			t.Errorf("the copy of %s ended without the reason", m.Name)
		}
	}
	for _, m := range u.cluster.Members {
		if !m.Running() {
			t.Errorf("%s has ended", m.Name)
		}
	}
	u.end(u.cluster.Members[1])
}
