package main

import (
	"errors"
	"os"
	"testing"
	"time"
)

// TestDirectoryRemovedUnderLoad removes the data directory of a running member. The member fails /readyz and stays up,
// since its memory may hold the last copy. After a restart it rejoins as a voter.
func TestDirectoryRemovedUnderLoad(t *testing.T) {
	t.Parallel()
	u := newUnderLoad(t, serverBinary)
	if err := u.chooseVictim(t.Context()); err != nil {
		t.Fatal(err)
	}
	victim := u.victim
	if err := os.RemoveAll(victim.DataDir); err != nil {
		t.Fatal(err)
	}
	// The member would need new files for this much data.
	if err := fill(t.Context(), u.others, 3*u.server.segmentBytes); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(recoveryTime); ready(t.Context(), victim) == nil; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the member is ready without its data directory")
		}
	}
	if !victim.Running() {
		t.Fatal("the member has exited, so no backup can be taken from its memory")
	}
	if err := errors.Join(victim.Stop(patience), victim.Start()); err != nil {
		t.Fatal(err)
	}
	u.end(victim)
}
