package replica

import "github.com/holdfast-db/holdfast/raft"

// A member whose disk was wiped, rolled back or corrupted has lost durable state and must not vote. It
// can rejoin under the same member ID with a new disk, and so with a new incarnation
// (docs/reference/log-format.md, recovery step 11).
//
// A voter's incarnation can't change (raft/ext_incarnation.go), so readmission takes two configuration
// changes. The first demotes the member to a learner. The second makes it a joining member with the new
// incarnation, which promoteJoined promotes once it has caught up. The requester repeats ReadmitMember
// until the reply is ErrMemberExists.

// readmit returns the next configuration change that is needed to let the member m.ID rejoin with a new disk. A voter
// is first demoted to a learner, and a learner then gets the new disk's ID (incarnation). ErrMemberExists means that
// the readmission is complete.
func (c *Core) readmit(m *MemberChange) (raft.ConfigChange, error) {
	status := c.node.Status()
	row, found := status.Config.Config.Find(m.ID)
	switch {
	case !found:
		return raft.ConfigChange{}, ErrMemberNotFound
	case status.Config.At.Index > status.Commit:
		return raft.ConfigChange{}, raft.ErrConfigPending // the active configuration may still be rolled back
	case row.Incarnation == m.Incarnation:
		return raft.ConfigChange{}, ErrMemberExists
	case c.isActive(&status, m.ID):
		return raft.ConfigChange{}, ErrMemberRuns
	case row.Voter:
		row.Voter = false
	default:
		row.Joining, row.Incarnation = !m.Learner, m.Incarnation
	}
	return raft.ConfigChange{Set: []raft.Member{row}}, nil
}

// isActive reports whether the leader has heard from the given member within the last election timeout. If so, that
// member is still running, and a readmission request in its name comes from a second process that was started with
// the same settings.
func (c *Core) isActive(status *raft.Status, id raft.NodeID) bool {
	for _, p := range status.Progress {
		if p.ID == id {
			return p.SilentTicks < c.cfg.ElectionTicks
		}
	}
	return true // the leader itself
}
