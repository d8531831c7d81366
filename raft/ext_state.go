package raft

import "math/rand/v2"

// This file has the state of the extensions. Each type whose name begins with ext is embedded in the paper's type of
// that name.

type extNode struct {
	identity   identity
	failover   failover
	diskHealth diskHealth
	lazyCommit bool // see SetLazyCommit
}

// identity is the state of the extensions that detect wiped disks, rolled-back disks and divergent histories.
type identity struct {
	epoch       Epoch
	announced   bool              // the peers were sent the epoch
	firstSeen   []seenIncarnation // peers' disk IDs that the configuration does not record yet
	peerMarks   peerMarks
	peerReports peerReports
	lineage     uint64       // ID of the cluster's history (see Lineage), once committed; or 0
	conflict    NodeID       // see Status.Conflict
	fence       *FenceNotice // set once a peer has found this member's disk rolled back

	// ids generates the random IDs of leaders ([Stamp]) and of the cluster's history ([Lineage]). If
	// Config.Nonce is set, ids is a separate source from Config.Rand, so that generating these IDs does not
	// change the election timeouts that a given seed produces.
	ids rand.Source
}

// failover is the state of the extensions that replace a leader sooner, and that choose its successor.
type failover struct {
	succession succession
	suspicion  suspicion
	tenure     tenure
}

// diskHealth is the state of the extensions for slow, hung and full disks.
type diskHealth struct {
	slow           slowVotes
	stall          stall
	catchUp        catchUp
	lowSpace       bool // this member's disk is nearly full
	quorumHasSpace bool // the flag in the last Heartbeat (see Message.QuorumHasSpace)
}

type extProgress struct {
	incarnation Incarnation // ID of the follower's disk in the configuration, or 0
	received    Index       // highest index that a stalled follower has reported in memory (ext_stalled_disk.go), or 0
	lowSpace    bool        // the follower's last HeartbeatReply reported a nearly full disk
	lazyCommit  bool        // the follower accepts delayed commit index updates (ext_lazy_commit.go)
	readIndex   Index       // read index last sent to the follower, which must learn that it is committed
	health      health      // see ext_priority.go
}

type extBallot struct {
	founding      bool // the election would found a cluster (see Node.founding)
	foundingVotes int  // Config.FoundingVotes, in such an election
	// timedOut holds the votes of an election that timed out in the current term. A pre-candidate keeps them
	// because late votes can still win that election (see onVoteAfterTimeout). It is nil if there was no such
	// election.
	timedOut *ballot
}

type extLeaderReads struct {
	pipelined []readRound // the rounds in flight after the current round, oldest first
	slow      bool        // the last completed round took overdueTicks or more
}

type extEntryLog struct {
	stamps Stamps
}

// loadIdentity restores n.identity at startup, after the log and the configurations.
func (n *Node) loadIdentity(disk DiskState) {
	n.identity.ids = n.cfg.Rand
	if nonce := n.cfg.Nonce; nonce != 0 {
		n.identity.ids = rand.NewPCG(nonce, uint64(n.cfg.Incarnation))
		n.reads.seq = firstReadSeq(nonce)
		n.identity.epoch = Epoch{Boot: n.cfg.Boot, Nonce: nonce, Term: disk.HardState.Term, Last: disk.Last}
	}
	n.identity.peerMarks.load(disk.Peers, n.cfg.ID)
	n.identity.peerReports.waitTicks = n.cfg.ReportTicks
	n.updateLineage()
}
