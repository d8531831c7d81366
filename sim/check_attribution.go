package sim

import (
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// wallErrors are the errors of the machines' wall clocks, in milliseconds. The last error puts a clock before 1970.
var wallErrors = [...]int64{0, 40, -3_600_000, 0, 366 * 86_400_000, -2_000, 0, -2 * wallStart}

// wallStart is the true time at which every run begins: 2030-01-01, in milliseconds since the Unix epoch.
const wallStart = 1_893_456_000_000

// wallClock returns the time of day that the machine reports. The machines disagree, and each clock jumps every two
// seconds. The faults need no random numbers, because no member may act on this clock.
func (n *Node) wallClock() int64 {
	period := n.w.plan.Seed + 3*uint64(n.id) + uint64(n.w.now/(2*second))
	return wallStart + n.w.now/1000 + wallErrors[period%uint64(len(wallErrors))]
}

// noteAttribution records the time and the author of the revision that the command c has created.
func (o *oracle) noteAttribution(e *raft.Entry, c *state.Encoded, body state.Body) {
	want := mvcc.Attribution{Time: state.OpenBatch(e.Data).Time, User: c.Caller.Name}
	if revoke, ok := body.(*state.LeaseRevokeRequest); ok && revoke.Expired {
		want.Lease = revoke.ID
	}
	if timed := want.Time != 0; timed != (o.config.Format >= replica.FormatTimes) {
		o.w.unsafe("M2 time and author", 0, "entry %v has the time %d in a cluster of format %d", e.ID(), want.Time, o.config.Format)
	}
	if want.Time != 0 {
		o.attributions[o.model.Revision] = want
	}
}

// checkAttributions checks that each version in the member's store has the time and the author of the command that wrote
// the version (property M2), however the member has obtained that version.
func (ck *nodeChecker) checkAttributions(v *state.View) {
	n := ck.n
	for c := range v.KV.Changes([]byte{0}, []byte{0}, 0, mvcc.Revision{}) {
		if want := n.w.oracle.attributions[c.Revision.Main]; c.Attribution != want {
			n.w.unsafe("M2 time and author", uint8(n.id), "key %q at revision %d has %+v, the log has %+v", c.KV.Key, c.Revision.Main, c.Attribution, want)
		}
	}
}
