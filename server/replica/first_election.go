package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// firstWait tracks the first election timeout after a start. The member hasn't heard from a leader
// since it started, so all time since the start counts as time without a leader.
type firstWait struct {
	ticked bool
	over   bool // the timeout was shortened, must not be shortened, or a leader has been seen
	// reached lists the other voters to which this member has connected.
	reached []raft.NodeID
}

// firstWaitHeartbeats is the remainder of the first election timeout, in heartbeat intervals, once a
// quorum is reachable. It is long enough to receive a heartbeat from an existing leader.
const firstWaitHeartbeats = 2

// campaignIfAlone makes a sole voter campaign at its first tick, because it has no peers to wait for.
func (c *Core) campaignIfAlone() {
	if c.firstWait.ticked {
		return
	}
	c.firstWait.ticked, c.firstWait.over = true, c.firstWait.over || !c.cfg.ShortFirstWait
	if others, me := c.voters(); me && len(others) == 0 {
		c.node.Campaign()
	}
}

// voters returns the other voters, and reports whether this member is a voter.
func (c *Core) voters() (others []raft.NodeID, me bool) {
	for _, m := range c.node.Status().Config.Config.Members {
		switch {
		case !m.Voter && !m.OldVoter:
		case m.ID == c.cfg.Member:
			me = true
		default:
			others = append(others, m.ID)
		}
	}
	return others, me
}

// peerReached shortens the first election timeout once this member is connected to enough voters to win
// an election. A member that is bootstrapping a cluster waits for all voters instead: a voter that
// connects slightly later may hold the data of an existing cluster, in which the other members' disks
// were wiped.
func (c *Core) peerReached(peer raft.NodeID) {
	others, me := c.voters()
	if c.firstWait.over || !c.cfg.ShortFirstWait || !me || !slices.Contains(others, peer) || slices.Contains(c.firstWait.reached, peer) {
		return
	}
	c.firstWait.reached = append(c.firstWait.reached, peer)
	enough := (len(others) + 1) / 2
	if c.bootstrapping() {
		enough = len(others)
	}
	if len(c.firstWait.reached) >= enough {
		c.firstWait.over = true
		c.node.ShortenFirstWait(firstWaitHeartbeats * c.cfg.HeartbeatTicks)
	}
}

// bootstrapping reports whether this member is starting a new cluster: it has a configuration, but no
// entries and no vote. (A joining member gets its configuration from the leader.)
func (c *Core) bootstrapping() bool {
	s := c.node.Status()
	return s.Last == 0 && s.Vote == 0 && len(s.Config.Config.Members) > 0
}
