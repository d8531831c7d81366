package diskfaults

import (
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestCopiesBesideCluster starts copies of all disks in reach of the cluster, as a restore drill or cloned machines do.
// Each copy ends and says who runs where; the members go on, and so do their clients.
func TestCopiesBesideCluster(t *testing.T) {
	t.Parallel()
	runUnderLoad(t, "", func(u *underLoad) int {
		for _, n := range all {
			u.stop(n)
			u.saveDisk(n)
			u.loadDisk(n+copyOffset, n)
			u.Start(n)
			u.awaitBack(n)
		}
		copies := []int{1 + copyOffset, 2 + copyOffset, 3 + copyOffset}
		u.Start(copies...)
		u.Ignore(copies...)
		u.load.awaitWrites(1)
		for _, n := range copies {
			poll.Until(t, "a copy to exit", func() bool { return !u.Member(n).Running() })
			if !u.logged(n, "another process runs as this member") {
				t.Errorf("the copy of n%d ended without the reason", n-copyOffset)
			}
		}
		return 2
	})
}
