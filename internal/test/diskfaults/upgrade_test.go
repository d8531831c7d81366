package main

import (
	"errors"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestUpgradeWithFaultyDisk upgrades a cluster under load, member by member, as an operator does: stop, exchange the
// binary, start, wait until the member is back. The second one's disk is damaged meanwhile.
func TestUpgradeWithFaultyDisk(t *testing.T) {
	t.Parallel()
	old, err := proc.Released(t.Context(), proc.Releases[0])
	if errors.Is(err, proc.ErrNoCommit) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		harm func(*underLoad, int)
		// heals: without the leader. One of the first release can't take a member in again, so that waits for another.
		heals bool
	}{
		{"a sector zeroed", (*underLoad).zeroSector, true},
		{"emptied", func(u *underLoad, n int) { u.Wipe(n) }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			runUnderLoad(t, old, "", func(u *underLoad) int {
				u.upgrade(1, nil)
				u.awaitBack(1)
				u.upgrade(2, tt.harm)
				if tt.heals {
					u.awaitBack(2)
				} else {
					u.Pause(idle)
				}
				u.upgrade(3, nil)
				return 2
			})
		})
	}
}

// upgrade stops a member, lets harm change its disk if there is any, and starts the member with the new binary.
func (u *underLoad) upgrade(n int, harm func(*underLoad, int)) {
	u.Must("stop", u.Member(n).Stop(poll.Limit))
	if harm != nil {
		harm(u, n)
	}
	u.Member(n).SetBinary(serverBinary)
	u.Start(n)
}
