package sim

import (
	"strings"
	"testing"
)

// A member defers its snapshot while its disk has room, and survives a power loss with that long WAL. When the disk
// fills up, the member takes the snapshot without another write.
func TestSnapshotIsDeferredWhileThereIsRoom(t *testing.T) {
	wantScenarioPasses(t, `
nodes 1
set Replica.SegmentBytes 16384
set Replica.SnapshotLogBytesMin 65536
set Replica.SnapshotLogBytes 1048576
set Replica.DiskBudgetBytes 8388608
set Replica.CatchUpEntries 0
expect leader
`+strings.Repeat("put k x repeat 3000\n", 40)+`
claim snapshots 1 none
diskfull 1 room 100000
expect count jobs-snapshot >= 1 within 700ms
heal
`+strings.Repeat("put k y repeat 3000\n", 40)+`
put last 1
crash 1
start 1
expect value last 1
`)
}
