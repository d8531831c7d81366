package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// firstWait holds the state for shortening the first election timeout after a start (Config.ShortFirstWait). A full
// timeout is unnecessary once a quorum is reachable and no leader has made itself known.
type firstWait struct {
	ticked bool
	over   bool // the timeout was shortened, must not be shortened, or a leader has been seen
	// reached lists the other voters to which this member has connected.
	reached []raft.NodeID
}

// firstWaitHeartbeats is how long a starting member still waits before it campaigns once a quorum is reachable, in
// heartbeat intervals. The wait is long enough to receive a heartbeat from an existing leader.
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

// peerReached records a connection to peer, and shortens the first election timeout once this member is connected to
// enough voters to win an election.
//
// If this member is bootstrapping a cluster, it waits for all voters instead. Its disk may be empty only because it
// was wiped, and a voter that connects slightly later may still hold the existing cluster's data.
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
