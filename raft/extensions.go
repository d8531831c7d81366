package raft

// This file has the hooks through which the paper's files reach the extensions. The paper's files name nothing else of an
// extension, which a test in test/lint enforces.
//
// A reader of the paper can skip every call whose name begins with ext. Without the extensions, a hook would do nothing: it
// would return false, ReasonNone or nil, or the value that it was given.
//
// A hook lists the extensions that react to an event, and the files named ext_*.go have their rules. Some extensions draw
// random numbers, so the order of the calls decides which run a seed produces.

// Start and time

func (n *Node) extStarted(disk DiskState) { n.loadIdentity(disk) }

// extHalted reports whether the member ignores all ticks and messages.
func (n *Node) extHalted() bool { return n.halted() }

// extPausesElectionTimer is called once per tick, and reports whether the election timer omits that tick.
func (n *Node) extPausesElectionTimer() bool { return n.tickSlowVotes() }

func (n *Node) extTicked() {
	if !n.identity.announced {
		n.identity.announced = true
		n.Announce(0)
	}
	n.identity.peerReports.waitTicks = max(n.identity.peerReports.waitTicks-1, 0)
	n.diskHealth.catchUp.ticksLeft = max(n.diskHealth.catchUp.ticksLeft-1, 0)
	n.tickPriority()
	n.tickSuspicion()
}

// extHeartbeatsSent is called on the leader once per heartbeat interval.
func (n *Node) extHeartbeatsSent() {
	n.bindIncarnations()
	n.returnLeadership()
}

func (n *Node) extTimerReset() { n.failover.succession.deferred.Type = MessageNone }

// extHasOutput reports whether an extension has work for Node.Output.
func (n *Node) extHasOutput() bool {
	return n.out.Fenced != nil || n.role == Leader && n.canPipelineReads()
}

// Messages

func (n *Node) extSending(m *Message) { n.addExtensionFields(m) }

// extSendsEarly is called with a message that must wait for the disk. It reports whether the message can be discarded,
// because a copy has been sent in its place.
func (n *Node) extSendsEarly(m Message) bool { return n.sendUnsynced(m) }

func (m *Message) extMerged(later *Message) { m.mergeExtensionFields(later) }

// extIntercepts is called with each valid message, before the rules for terms. It reports whether an extension has
// consumed or rejected the message.
func (n *Node) extIntercepts(m *Message) bool {
	n.clearSuspicion(m)
	if !n.screenSender(m) || !n.screenStall(m) || !n.screenLeader(m) || !n.screenElection(m) {
		return true
	}
	n.releaseDeposedLeader(m)
	return false
}

// Terms and roles

func (n *Node) extTermChanged() { n.failover.succession = succession{} }

func (n *Node) extLeaderChanged() {
	n.diskHealth.slow = slowVotes{}
	n.diskHealth.catchUp = catchUp{}
	n.identity.peerReports.leaderChanged()
	n.failover.succession = succession{}
	if n.leader != 0 && n.suspectsEarly() {
		n.Announce(0) // followers don't otherwise hear each other, so they couldn't tell that a deposed leader still runs
	}
}

func (n *Node) extBecomingFollower(why Reason) {
	if why == ReasonElectionLost {
		n.noteElectionLost()
	}
}

func (n *Node) extBecameFollower(was Role, why Reason) {
	switch {
	case why == ReasonElectionLost:
		n.retryCampaignSoon()
	case why == ReasonHigherTerm && was == Leader && n.leader == 0 && n.suspectsEarly():
		n.campaignWithin(n.cfg.HeartbeatTicks) // the election in that term may have failed (ext_suspicion.go)
	}
}

// extNewBallot returns the extensions' part of an empty ballot. A candidate's log doesn't change, so that part holds for
// the whole election.
func (n *Node) extNewBallot() extBallot {
	if !n.founding() {
		return extBallot{}
	}
	return extBallot{founding: true, foundingVotes: n.cfg.FoundingVotes}
}

// extNewPreVoteBallot does the same for a member that is about to become a pre-candidate. A candidate whose election
// timed out keeps its votes, because late votes from voters with slow disks can still win that election (ext_slow_disk.go).
func (n *Node) extNewPreVoteBallot() extBallot {
	next := n.extNewBallot()
	next.timedOut = n.ballot.timedOut
	if n.role == Candidate {
		next.timedOut = new(n.ballot)
	}
	return next
}

func (n *Node) extBecamePreCandidate() { n.retryCampaignSoon() }

// extBecameLeader is called before the leader appends its no-op entry.
func (n *Node) extBecameLeader() { n.beginLineage() }

func (n *Node) extNoopData() []byte { return n.termStamp() }

// Campaigns and votes

// extDelaysCampaign reports whether a member whose election timer has expired must try again at the next tick.
func (n *Node) extDelaysCampaign() bool { return n.awaitsReports() }

// extSkipsCampaign reports whether such a member must wait for another election timeout.
func (n *Node) extSkipsCampaign() bool { return n.awaitsDisks() }

func (n *Node) extCampaignSkipped() { n.failover.succession = succession{} }

// extVetoesCampaign returns the reason why this member must not campaign at all.
func (n *Node) extVetoesCampaign() Reason {
	switch {
	case n.identity.fence != nil:
		return ReasonStateLost
	case !n.ownIncarnationValid():
		return ReasonWrongIncarnation
	case n.identity.conflict != 0:
		return ReasonBelowCommit
	}
	return n.reportsForbid(n.log.end())
}

// extRequiresPreVote reports whether a campaign needs a pre-vote in spite of Config.DisablePreVote.
func (n *Node) extRequiresPreVote() bool { return n.diskHealth.slow.seen }

// extNeedsMoreVotes reports whether the votes of a quorum are not enough.
func (b *ballot) extNeedsMoreVotes(c *Configuration) bool { return b.lacksFounder(c) }

// extConcedes reports whether the election is lost, although a quorum could still grant its votes.
func (b *ballot) extConcedes() bool { return b.founding && len(b.refused) > 0 }

// extVetoesLeadership returns the reason why the winner of an election must not lead.
func (n *Node) extVetoesLeadership() Reason {
	if n.identity.peerReports.lacksCommitted(n.log.end()) { // reported during the campaign, so a voter may have lost its disk
		return ReasonLogBehind
	}
	return ReasonNone
}

// extVetoesVote returns the reason to ignore the vote or pre-vote request m. why is the paper's reason, or ReasonNone.
func (n *Node) extVetoesVote(m *Message, why Reason) Reason {
	switch {
	case !n.ownIncarnationValid():
		return ReasonWrongIncarnation
	case why != ReasonNone:
		return why
	}
	return n.reportsForbid(m.LogEnd)
}

func (n *Node) extVoteRefused(m *Message, why Reason) {
	n.deferRequest(m, why)
	if m.Type == RequestPreVote && why == ReasonLogBehind {
		n.campaignInsteadOf(m)
	}
}

// extSuccessor returns the voter to which the leader should transfer leadership in place of p. That voter must pass the filter.
func (n *Node) extSuccessor(p *progress, fits func(*progress) bool) *progress {
	return n.preferredTo(p, fits)
}

func (p *progress) extUnfitToLead() bool { return p.lowSpace }

// A follower and its leader

// extSilenceEnded is called for a message of the known leader, before the election timer is reset.
func (n *Node) extSilenceEnded() { n.noteSilence(n.electionElapsed) }

// extLeaderExited reports whether the sender of a leader's message is known to have exited since. Such a message must not
// delay the election.
func (n *Node) extLeaderExited(id NodeID) bool { return id == n.failover.succession.closedLeader }

func (n *Node) extHeardLeader(m *Message) {
	switch m.Type {
	case AppendEntries:
		n.noteLeaderProgress(m)
	case Heartbeat:
		n.diskHealth.quorumHasSpace = m.QuorumHasSpace()
	}
}

func (n *Node) extCommitBeyondLog(heartbeat *Message) { n.announceLoss(heartbeat.From) }

// A leader and its followers

func (n *Node) extRefusesCommands() bool { return n.awaitsLineage() }

// extResponded is called for a follower's acknowledgement or heartbeat response.
func (p *progress) extResponded(m *Message) {
	if m.Type == HeartbeatReply {
		p.lowSpace = m.LowSpace()
		return
	}
	p.lazyCommit = m.LazyCommit()
}

// extHeld raises a match index to include the entries that the follower has only in memory.
func (p *progress) extHeld(match Index) Index { return max(match, p.received) }

// extProbing is called when the leader starts to probe. A restart may have erased the entries that the follower had only in memory.
func (p *progress) extProbing() { p.received = min(p.received, p.next-1) }

// extDelaysCommit reports whether the follower p can wait for the next tick to learn the commit index.
func (n *Node) extDelaysCommit(p *progress) bool { return p.commitMayWait() }

// extDistrusts reports whether a member's acknowledgements no longer count.
func (n *Node) extDistrusts(id NodeID) bool { return n.identity.peerMarks.rolledBack(id) }

// The log and the disk

func (l *entryLog) extAppended(e *Entry) { l.stamps = l.stamps.With(e) }

func (l *entryLog) extTruncated(from Index) { l.stamps = l.stamps.UpTo(from - 1) }

func (n *Node) extCommitAdvanced() { n.expireReportedCommit() }

func (n *Node) extSnapshotInstalled(meta SnapshotMeta) {
	n.log.stamps = meta.Stamps
	n.expireReportedCommit()
}

// extDefersEntries reports whether a write that resets the log must leave the entries after the snapshot to the next write.
// On a full disk, those entries may need the space that the reset frees.
func (n *Node) extDefersEntries() bool { return n.diskHealth.lowSpace }

// extDurableState returns the durable hard state after a write of h. A newer term or vote may already be durable outside
// the log (ext_full_disk_vote.go).
func (n *Node) extDurableState(h HardState) HardState { return h.withNewerVote(n.writer.durable) }

func (n *Node) extPersisted() { n.noteVoteDurable() }

// Reads

// extReadID keeps the IDs of reads distinct after a wipe of the disk, which repeats boot numbers.
func (n *Node) extReadID(id ReadID) ReadID {
	id.Incarnation = n.cfg.Incarnation
	return id
}

// extAddReadRound may start another read round while a round is in flight.
func (n *Node) extAddReadRound() { n.pipelineReadRound() }

func (r *leaderReads) extTicked() {
	for k := range r.pipelined {
		countTick(&r.pipelined[k].ticks)
	}
}

// extRoundConfirmed is called when the current round has ended after the given number of ticks. Like extRoundFailed, it
// may make another round the current round.
func (r *leaderReads) extRoundConfirmed(ticks int) {
	r.slow = ticks >= overdueTicks
	r.advance()
}

func (r *leaderReads) extRoundFailed() { r.advance() }

func (p *progress) extReadServed(index Index) { p.readIndex = index }

// Membership

// extReplaces completes the record m, which replaces the record old in a proposed configuration, or refuses the change.
func (m *Member) extReplaces(old Member) error { return m.inheritIncarnation(old) }

// extVetoesPromotion refuses a learner that lacks the record of its new disk. That learner would count toward the
// quorum, but refuse every vote (Node.ownIncarnationValid).
func (n *Node) extVetoesPromotion(learner Member, p *progress) bool {
	return n.configs.mayListFormerDisk(learner, p.match)
}

// extProposingConfig completes the configuration next, which results from ch, or refuses the change.
func (n *Node) extProposingConfig(ch *ConfigChange, next *Configuration) error {
	return n.raiseFormat(next, ch.Format)
}

func (n *Node) extAppendingConfig(c *Configuration) { n.addLineage(c) }

func (n *Node) extConfigChanged() {
	n.updateLineage()
	n.pruneFirstSeen()
	n.pruneHighWaterMarks()
}

func (n *Node) extConfigCommitted() {
	n.pruneHighWaterMarks()
	n.updateLineage()
}

// extDiskReplaced reports whether the configuration's record m names another disk than the disk that p describes. The
// member may then lack entries that it has acknowledged.
func (p *progress) extDiskReplaced(m Member) bool {
	return p.incarnation != 0 && p.incarnation != m.Incarnation
}

func (p *progress) extMemberUpdated(m Member) { p.incarnation = m.Incarnation }
