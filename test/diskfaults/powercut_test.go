package diskfaults

import "testing"

// TestPowerCutWithDamagedDisk: all members lose power while clients write, and with it what they hadn't synced. One disk
// has a bad sector afterwards.
func TestPowerCutWithDamagedDisk(t *testing.T) {
	t.Parallel()
	runUnderLoad(t, "powerloss", func(u *underLoad) int {
		u.load.awaitWrites(50)
		u.killAll()
		u.zeroSector(2)
		u.startReady(all...)
		u.load.awaitWrites(50)
		return 2
	})
}
