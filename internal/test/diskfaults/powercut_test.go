package main

import (
	"testing"
)

// TestPowerCutWithDamagedDisk: all members lose power while clients write, and with it what they hadn't synced. One disk
// has a bad sector afterwards.
func TestPowerCutWithDamagedDisk(t *testing.T) {
	t.Parallel()
	u := newUnderLoad(t, serverBinary, "--test-disk=powerloss")
	u.load.awaitWrites(50)
	if err := u.cluster.KillAll(); err != nil {
		t.Fatal(err)
	}
	if err := u.zeroSector(u.cluster.Members[1]); err != nil {
		t.Fatal(err)
	}
	u.cluster.StartAllForTest(t)
	u.load.awaitWrites(50)
	u.end(u.cluster.Members[1])
}
