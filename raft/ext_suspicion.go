package raft

// This file lets followers replace a silent leader before the election timeout. It is an extension to Raft.
//
// A machine that loses power closes no connection, so only its silence shows the loss. The election timeout must allow
// for the worst network, although most leaders are heard at every heartbeat. A follower therefore measures its leader's
// silences, and suspects a leader whose silence is much longer than the recent silences. The follower then acts as after
// the leader's exit (ext_succession.go). PreVote lets an election begin only if a quorum suspects the leader, so a leader that
// a quorum still hears is never deposed.
//
// A suspicion was false if the same process is heard again. The follower then remembers a silence of a whole election
// timeout, so a slow link or recurring pauses cause at most one needless election while that memory lasts. Such an
// election need fail no write, because the deposed leader's driver can forward its clients' writes to the new leader.
//
// The leader may resume between the pre-vote and the vote. The candidate then loses, but its new term deposes the leader.
// The deposed leader has the longest log, so it campaigns after a heartbeat interval, and its followers don't refuse it.

// suspicion is a follower's record of the silences of its leaders. It outlasts terms, because the cause of a silence
// usually affects the next leader too.
type suspicion struct {
	longestTicks int    // the longest recent silence
	ageTicks     int    // since longestTicks was set
	suspect      NodeID // the last suspected leader, until that member is heard again
}

const (
	// silenceFactor is the ratio between a follower's patience and the longest recent silence.
	silenceFactor = 3
	// silenceHalfLife is the number of election timeouts after which a remembered silence counts half.
	silenceHalfLife = 600
)

// suspectsEarly reports whether the rules of this file apply.
func (n *Node) suspectsEarly() bool {
	return n.cfg.SuspectTicks != 0 && n.cfg.PeerClosedTicks != 0 && !n.cfg.DisablePreVote
}

// patience returns the silence, in ticks, after which this member gives up on its leader. The result is
// Config.ElectionTicks if only the election timeout applies.
func (n *Node) patience() int {
	if !n.suspectsEarly() {
		return n.cfg.ElectionTicks
	}
	return min(max(n.cfg.SuspectTicks, silenceFactor*n.failover.suspicion.longestTicks), n.cfg.ElectionTicks)
}

// noteSilence records a silence of the leader that has ended.
func (n *Node) noteSilence(ticks int) {
	if n.suspectsEarly() && ticks >= n.failover.suspicion.longestTicks {
		n.failover.suspicion.longestTicks = min(ticks, n.cfg.ElectionTicks)
		n.failover.suspicion.ageTicks = 0
	}
}

// tickSuspicion ages the remembered silence, and suspects a leader that has exhausted this member's patience.
func (n *Node) tickSuspicion() {
	s := &n.failover.suspicion
	if s.longestTicks > 0 {
		s.ageTicks++
	}
	if s.ageTicks/n.cfg.ElectionTicks >= silenceHalfLife {
		s.longestTicks /= 2
		s.ageTicks = 0
	}
	patience := n.patience()
	if n.electionElapsed >= patience && patience < n.cfg.ElectionTicks && n.canReplaceLeader() {
		n.suspectLeader()
	}
}

// suspectLeader gives up on a silent leader. A less preferred voter may have had less patience, and have asked first.
// Its request is discarded if this member's log is as good, so that the order of succession holds.
func (n *Node) suspectLeader() {
	n.failover.suspicion.suspect = n.leader
	n.event(EventLeaderSuspected, ReasonNone, n.leader, 0)
	early := &n.failover.succession.deferred
	if early.Type == RequestPreVote && early.LogEnd == n.log.end() && n.compareSuccessors(n.cfg.ID, early.From) < 0 {
		early.Type = MessageNone
	}
	n.beginSuccession()
}

// releaseDeposedLeader forgets this member's leader if m is a pre-vote request which shows that the leader has stepped down.
func (n *Node) releaseDeposedLeader(m *Message) {
	if m.Type == RequestPreVote && m.Term > n.term && m.From == n.leader && n.suspectsEarly() {
		n.setLeader(0)
	}
}

// canReplaceLeader reports whether this member follows a leader, and could be elected without that leader's vote.
// Any other member would gain nothing by giving up on its leader early.
func (n *Node) canReplaceLeader() bool {
	others := func(id NodeID) bool { return id != n.leader }
	return n.role == Follower && n.leader != 0 && n.mayCampaign() == ReasonNone && n.config().quorum(others)
}

// clearSuspicion ends the suspicion of the sender of m, whose next message as the leader is then accepted. The caller
// must not yet have passed m to checkEpoch, which would record a restarted process.
func (n *Node) clearSuspicion(m *Message) {
	if m.From != n.failover.suspicion.suspect {
		return
	}
	n.failover.suspicion.suspect = 0
	n.PeerConnected(m.From)
	if mark := n.identity.peerMarks.find(m.From); mark == nil || mark.Nonce == m.Epoch.Nonce {
		n.noteSilence(n.cfg.ElectionTicks)
	}
}
