package timed

import (
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/member/replica"
)

// The leader's log actor serves one read between two writes. Here each write has several MiB, and the links have room
// for much more, so only the size of the reads can keep the follower behind.
func TestFollowerCatchesUpWithBusyLeader(t *testing.T) {
	o := Options{Members: 3, Sync: 100 * ms, RoundTrip: ms / 5, Config: replica.DefaultConfig()}
	o.Config.CatchUpEntries = 1 << 30 // snapshots can't be sent
	o.Config.SnapshotLogBytesMin = 1 << 40
	r := startRun(t, o, row{}, atLeader)
	leader, late := r.byRole[0].Core.Raft(), r.lastFollower()
	r.start(16, func(caller int) []replica.Request {
		return []replica.Request{command{bytes: 300_000}.request(caller)}
	})
	r.Run(time.Second)
	late.Disconnect()
	r.Run(time.Second)
	late.Connect()
	if !r.Await(5*time.Second, func() bool { return late.Core.Status().Last >= leader.Commit() }) {
		t.Errorf("the follower has the log up to %d, and the leader has committed up to %d", late.Core.Status().Last, leader.Commit())
	}
}
