package sim

import "testing"

// One chunk would take a minute on the throttled link, so the transfer fails. The leader must learn that without waiting
// for the chunk, and send the snapshot again once the link has recovered.
func TestFailedStreamDoesNotWaitForItsChunk(t *testing.T) {
	wantScenarioPasses(t, `
nodes 3
seed 1
set Replica.SnapshotLogBytesMin 4096
set Replica.CatchUpEntries 5
set Net.ChunkBytes 65536

campaign 1
expect leader 1
kill 3
burst 1 times 200 for 1s
wait 3s
throttle 1>3 bytes 1024 for 2s
start 3
expect decides 1 snapshot needed
expect caught-up 3 within 20s
`)
}
