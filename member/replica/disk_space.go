package replica

import (
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/raft"
)

// clusterSpace is the core's knowledge of the other members' disks, which decides whether writes are refused for space.
type clusterSpace struct {
	// noQuorum is true on a leader if so many disks are full that no quorum can keep accepting entries.
	noQuorum bool
	// refusedUntil is the tick until which a follower remembers that the leader refused a command (see noteRefused).
	refusedUntil uint64
	// othersSpaceUntil is the tick until which the other members count as a quorum with disk space.
	othersSpaceUntil uint64
}

// refusesForRoom reports whether the encoded command body must be rejected because disks are full. While a quorum has
// space, commands are normally accepted: a leader without space transfers leadership (hand_over.go), and a follower
// forwards them, even if it must apply them from memory. Once no quorum has space, what remains in the preallocated WAL
// segments is saved for the commands that allowedOnFullDisk accepts (docs/reference/disk-faults.md).
func (c *Core) refusesForRoom(body []byte) bool {
	return c.quorumLacksSpace() && !c.allowedOnFullDisk(body)
}

// quorumLacksSpace reports whether the cluster appears to be out of disk space. A leader knows which
// members' disks are full. A follower knows only about its own disk, and what the leader has
// recently reported or refused.
func (c *Core) quorumLacksSpace() bool {
	switch {
	case c.node.Role() == raft.Leader:
		// space.noQuorum is updated only once per tick, so ask Raft directly if the local disk is full.
		return c.space.noQuorum || c.log.low && c.node.QuorumLacksSpace()
	case c.log.stuck && !c.FullBesideQuorum():
		return true // the command might need this follower's disk, and would then time out
	}
	return c.log.low && c.now < c.space.refusedUntil
}

// checkClusterSpace updates Core.space. It is called at every tick. A leader's report that a quorum has space counts for an
// election timeout, because a new leader must hear from its followers before it can repeat the report.
func (c *Core) checkClusterSpace() {
	c.space.noQuorum = c.node.Role() == raft.Leader && c.node.QuorumLacksSpace()
	if c.node.QuorumHasSpace() {
		c.space.othersSpaceUntil = c.now + uint64(c.cfg.ElectionTicks)
	}
}

// FullBesideQuorum reports whether this member's WAL is waiting for disk space, while the other members are known to form a
// quorum that has space. The member then serves its clients as with a hung disk (stalled_disk.go), but adds no redundancy.
// Only in this state is a full member unready although it can read, so full disks never make all members unready.
// Only the core's goroutine may call FullBesideQuorum.
func (c *Core) FullBesideQuorum() bool { return c.log.stuck && c.now < c.space.othersSpaceUntil }

// reserveChanged handles the report that the WAL's reserve is running out, or has recovered.
func (c *Core) reserveChanged(low bool) {
	if !low {
		c.snapshots.WALHasSpace()
	}
	c.setLow(low)
}

// setLow records whether this member's disk is full and the WAL's preallocated reserve is running out. Raft reports
// the condition to the leader.
func (c *Core) setLow(low bool) {
	c.log.low = low
	c.node.SetLowSpace(low)
}

// noteRefused records that the leader has refused a forwarded command because it is overloaded or out of disk space.
// For one election timeout, a follower whose own disk is full then assumes that the cluster is out of space (see
// quorumLacksSpace).
func (c *Core) noteRefused() { c.space.refusedUntil = c.now + uint64(c.cfg.ElectionTicks) }

// deletionsEndBytes is the part of the WAL's reserve that is left for the compaction that follows the last deletion.
const deletionsEndBytes = 256 << 10

// allowedOnFullDisk reports whether a command is accepted while disks are full. Alarms, lease
// revocations, compactions and member attributes always are, because they free space or inform
// operators. Other commands that add no data are accepted until the WAL has only its last reserve
// left. A plain deletion is accepted for longer, because it may be the only way to make space for a snapshot.
func (c *Core) allowedOnFullDisk(encoded []byte) bool {
	body, err := state.DecodeBody(encoded)
	if err != nil {
		return false
	}
	switch body.(type) {
	case *state.AlarmRequest, *state.LeaseRevokeRequest, *state.CompactRequest, *state.MemberAttributesRequest:
		return true
	case *mvcc.DeleteRangeRequest:
		if c.log.stats.BytesLeft-int64(len(encoded)) > deletionsEndBytes {
			return true
		}
	}
	return state.CheckAlarms(body, true, false) == nil && c.log.stats.BytesLeft > c.lastReserveBytes()
}

// lastReserveBytes returns the space in the WAL that is kept for the commands that free space. A start on a full disk
// creates a small segment. Half of that segment is for other commands, because a client must log in before it can delete.
func (c *Core) lastReserveBytes() int64 {
	quarter := c.cfg.SegmentBytes / 4
	if c.log.startLeft == 0 {
		return quarter
	}
	return min(quarter, max(c.log.startLeft/2, deletionsEndBytes))
}
