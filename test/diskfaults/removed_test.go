package diskfaults

import (
	"os"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestDirectoryRemovedUnderLoad removes the data directory of a running member. The member fails /readyz and stays up,
// since its memory may hold the last copy. After a restart it rejoins as a voter.
func TestDirectoryRemovedUnderLoad(t *testing.T) {
	t.Parallel()
	runUnderLoad(t, "", func(u *underLoad) int {
		u.chooseVictim()
		u.Must("remove the data", os.RemoveAll(u.Member(u.victim).DataDir))
		u.fill(3*u.server.segmentBytes, u.others...) // the member would need new files for this much data
		poll.Until(t, "the member to fail /readyz", func() bool { return u.Votes(t.Context(), u.victim) != nil })
		if !u.Member(u.victim).Running() {
			t.Fatal("the member has exited, so no backup can be taken from its memory")
		}
		u.stop(u.victim)
		u.Start(u.victim)
		return u.victim
	})
}
