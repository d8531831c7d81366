package main

import (
	"errors"
	"testing"
	"time"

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
		harm func(*underLoad, *proc.Member) error
		// heals: without the leader. One of the first release can't take a member in again, so that waits for another.
		heals bool
	}{
		{"a sector zeroed", (*underLoad).zeroSector, true},
		{"emptied", func(_ *underLoad, m *proc.Member) error { return m.Wipe() }, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			u := newUnderLoad(t, old)
			u.upgrade(0, nil)
			u.awaitBack(0)
			u.upgrade(1, tt.harm)
			if tt.heals {
				u.awaitBack(1)
			} else {
				time.Sleep(idle)
			}
			u.upgrade(2, nil)
			u.end(u.cluster.Members[1])
		})
	}
}

// upgrade stops a member, lets harm change its disk if there is any, and starts the member with the new binary.
func (u *underLoad) upgrade(i int, harm func(*underLoad, *proc.Member) error) {
	u.t.Helper()
	m := u.cluster.Members[i]
	if err := m.Stop(poll.Limit); err != nil {
		u.t.Fatal(err)
	}
	if harm != nil {
		if err := harm(u, m); err != nil {
			u.t.Fatal(err)
		}
	}
	m.SetBinary(serverBinary)
	if err := m.Start(); err != nil {
		u.t.Fatal(err)
	}
}
