package main

import (
	"errors"
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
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
	poll.Until(t, "the member to fail /readyz", func() bool { return ready(t.Context(), victim) != nil })
	if !victim.Running() {
		t.Fatal("the member has exited, so no backup can be taken from its memory")
	}
	if err := errors.Join(victim.Stop(patience), victim.Start()); err != nil {
		t.Fatal(err)
	}
	u.end(victim)
}
