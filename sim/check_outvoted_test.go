package sim

import (
	"fmt"
	"testing"
)

// The slow disk delays the exit, so the member applies entries, with an open watch stream, long after its verdict.
func TestOutvotedMemberWithholdsItsState(t *testing.T) {
	for _, member := range []int{1, 3} {
		wantScenarioPasses(t, fmt.Sprintf(`
set Replica.HashEntries 4
closing off
campaign 1
expect leader 1
watch k on %[1]d
wait 1s
slowdisk %[1]d 2s
spoil %[1]d
load put rate 20/s on 2
expect count states-outvoted >= 1
put k v on 2
expect count members-stopped-for-a-wrong-state >= 1 within 30s
`, member))
	}
}

// The start of a diverged member fails to sync the superblock, and later reads make the disk look different. The
// process must exit instead of opening the WAL again (S3).
func TestFailedSyncEndsAnOutvotedStart(t *testing.T) {
	for _, reads := range []int{16, 20, 24} {
		wantScenarioPasses(t, fmt.Sprintf(`
set Replica.HashEntries 4
closing off
campaign 1
expect leader 1
wait 1s
spoil 3
put a 1 on 1
put b 1 on 1
put c 1 on 1
put d 1 on 1
put e 1 on 1
expect count states-outvoted >= 1
kill 1
kill 2
expect stopped 3
trap 3 error sync in data/super
trap 3 error read in data/super after %d times 4
wait 10s
expect count starts-refused-by-the-disk >= 1
`, reads))
	}
}
