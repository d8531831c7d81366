package sim

import (
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/sim/internal/syntax"
)

// reception explains what a member has done with one message. Whether the member accepted the message, and for which
// reason, comes from Raft's events. The member's state before and after the call only supplies the values, so an explanation
// also holds in a run without one of Raft's rules. That state can then be wrong, so a text presents it as the member's belief.
type reception struct {
	*Explanation
	*receipt
	m *raft.Message
}

// receiver is the member that has handled the message. A misrouted message names another member.
func (r reception) receiver() raft.NodeID { return r.before.ID }

func (r reception) explain() {
	if r.halted {
		r.say("n%d ignores the message: it has halted, because it can't trust its own data or its leader's.", r.receiver())
		return
	}
	if r.event(raft.EventTermAdvanced) != nil {
		r.say("The message's term %d is higher than n%d's term %d, so n%[2]d adopts term %[1]d%[4]s.",
			r.after.Term, r.receiver(), r.before.Term, either(r.before.Role == raft.Follower, "", " and becomes a follower"))
	}
	r.verdict()
	for _, ev := range r.events {
		r.consequence(ev)
	}
}

// verdict says whether the receiver accepts the message, and why.
func (r reception) verdict() {
	if r.event(raft.EventConflict, raft.EventDisowned) != nil {
		return // see consequence
	}
	if ev := r.event(raft.EventMessageDropped); ev != nil {
		r.say("n%d %s the message: %s.", r.receiver(), either(r.m.Type.IsResponse(), "ignores", "rejects"), r.whyDropped(ev.Reason))
		return
	}
	switch r.m.Type {
	case raft.RequestPreVote, raft.RequestVote:
		r.vote()
	case raft.RequestPreVoteReply, raft.RequestVoteReply:
		r.countVote()
	case raft.AppendEntries:
		r.appendEntries()
	case raft.AppendEntriesReply:
		r.acknowledgement()
	case raft.Heartbeat:
		r.heartbeat()
	case raft.HeartbeatReply:
		r.heartbeatReply()
	case raft.ReadIndex:
		r.readIndex()
	case raft.ReadIndexReply:
		r.readIndexReply()
	case raft.Announce:
		r.say("n%d finds no sign that n%d has lost data.", r.receiver(), r.m.From)
	}
}

// answeredBy reports whether a response belongs to this request.
func (r reception) answeredBy(response *raft.Message) bool {
	switch response.Type {
	case raft.AppendEntriesReply:
		return response.RejectedPrev == r.m.Prev && r.event(raft.EventAppendRejected, raft.EventMessageDropped) != nil
	case raft.ReadIndexReply:
		return response.Read == r.m.Read
	}
	if response.Reject {
		return r.event(raft.EventVoteRefused, raft.EventPreVoteRefused) != nil && response.Term == r.after.Term
	}
	return r.event(raft.EventVoteGranted, raft.EventPreVoteGranted) != nil && response.Term == r.m.Term
}

// explainResponse gives the reason for the receiver's response to this request.
func (r reception) explainResponse(response *raft.Message) {
	switch dropped := r.event(raft.EventMessageDropped); {
	case dropped != nil:
		r.say("n%d rejects the request: %s.", r.receiver(), r.whyDropped(dropped.Reason))
	case response.Type != raft.ReadIndexReply || r.readsServed > 0:
		r.verdict()
	case response.Reject:
		r.say("n%d stepped down before a majority had confirmed its leadership.", r.receiver())
	default:
		r.say("A majority has acknowledged heartbeats that n%d sent after it received the request.", r.receiver())
	}
}

// droppedBecause has the reasons for dropping a message that need no values besides the receiver and the sender.
var droppedBecause = map[raft.Reason]string{
	raft.ReasonWrongIncarnation: "the configuration of n%d records another disk for n%d, which may therefore have forgotten its promises",
	raft.ReasonStateLost:        "n%d remembers a later start or state of n%d, so the message is outdated or comes from an old copy of a disk",
	raft.ReasonOtherLineage:     "n%d and n%d belong to different cluster histories",
	raft.ReasonNotMember:        "the configuration of n%d does not list n%d",
	raft.ReasonOverloaded:       "n%d has reached a memory limit, so n%d must try again later",
	raft.ReasonAwaitsDisk:       "the current election of n%d is waiting for a disk, and n%d would interrupt that election",
	raft.ReasonBelowCommit:      "n%d has committed entries that contradict the entries of n%d",
}

func (r reception) whyDropped(reason raft.Reason) string {
	id, m := r.receiver(), r.m
	switch {
	case droppedBecause[reason] != "":
		return fmt.Sprintf(droppedBecause[reason], id, m.From)
	case reason == raft.ReasonLowerTerm && m.Term >= r.before.Term:
		return fmt.Sprintf("a peer has reported %s as committed, so the leader of term %d is deposed", entryWords(r.reported), m.Term)
	case reason == raft.ReasonLowerTerm:
		return fmt.Sprintf("n%d sent it in term %d, and n%d is already in term %d", m.From, m.Term, id, r.before.Term)
	case reason == raft.ReasonStale:
		return r.whyStale()
	case reason == raft.ReasonMisrouted:
		return fmt.Sprintf("it is addressed to n%d", m.To)
	case reason == raft.ReasonTwoLeaders:
		return fmt.Sprintf("n%d already follows n%d in term %d", id, r.before.Leader, r.before.Term)
	case reason == raft.ReasonLeaderChanged, reason == raft.ReasonUnexpected:
		return fmt.Sprintf("n%d is %s", id, r.standing())
	case reason == raft.ReasonMalformed && m.Type == raft.Heartbeat && m.Commit > r.before.End.Index:
		return fmt.Sprintf("its commit index is %d, but the log of n%d ends at index %d", m.Commit, id, r.before.End.Index)
	}
	return "it is " + reason.String()
}

func (r reception) whyStale() string {
	id := r.receiver()
	switch t := r.m.Type; {
	case t == raft.ReadIndexReply:
		return fmt.Sprintf("n%d no longer waits for this read", id)
	case t == raft.Disown:
		return fmt.Sprintf("it is meant for an earlier process of n%d", id)
	case t == raft.RequestPreVoteReply && r.after.Role == raft.PreCandidate:
		return fmt.Sprintf("it is about term %d, and n%d now asks about term %d", r.m.Term, id, r.after.Term+1)
	case t == raft.AppendEntriesReply && r.after.Role == raft.Leader && r.m.Term == r.after.Term:
		p := r.progressOf(r.m.From)
		return fmt.Sprintf("it rejects an outdated request; n%d now has the match index %d and the next index %d for n%d", id, p.Match, p.Next, r.m.From)
	}
	return fmt.Sprintf("n%d is now %s, and has no use for it", id, r.standing())
}

// standing is the receiver's role and term after the call.
func (r reception) standing() string {
	if r.after.Role == raft.Leader {
		return fmt.Sprintf("the leader of term %d", r.after.Term)
	}
	return fmt.Sprintf("a %v in term %d", r.after.Role, r.after.Term)
}

func (r reception) progressOf(id raft.NodeID) raft.Progress {
	if i := slices.IndexFunc(r.progress, func(p raft.Progress) bool { return p.ID == id }); i >= 0 {
		return r.progress[i]
	}
	return raft.Progress{}
}

func (r reception) vote() {
	id, vote := r.receiver(), either(r.m.Type == raft.RequestVote, "its vote", "the pre-vote")
	if ev := r.event(raft.EventVoteRefused, raft.EventPreVoteRefused); ev != nil {
		r.say("n%d refuses %s: %s.", id, vote, r.whyRefused(ev.Reason))
		return
	}
	r.say("n%d grants %s: it remembers no vote for another candidate in term %d, and the log of n%d is at least as up-to-date as its own. n%[4]d has %[5]s, and n%[1]d has %[6]s.",
		id, vote, r.m.Term, r.m.From, logEndWords(r.m.LogEnd), logEndWords(r.before.End))
}

func logEndWords(end raft.EntryID) string {
	return either(end.Index == 0, "an empty log", "a log up to "+entryWords(end))
}

func (r reception) whyRefused(reason raft.Reason) string {
	id, m := r.receiver(), r.m
	switch reason {
	case raft.ReasonAlreadyVoted:
		r.cite("§5.2", "raft/vote.go")
		if r.after.Vote == 0 {
			return fmt.Sprintf("n%d already follows n%d, the leader of term %d", id, r.after.Leader, r.after.Term)
		}
		return fmt.Sprintf("n%d has already voted for %s in term %d", id, either(r.after.Vote == id, "itself", fmt.Sprintf("n%d", r.after.Vote)), r.after.Term)
	case raft.ReasonLogBehind:
		r.cite("§5.4.1", "raft/vote.go")
		if later(r.reported, r.before.End) {
			return fmt.Sprintf("n%d has %s, but a peer has reported %s as committed", m.From, logEndWords(m.LogEnd), entryWords(r.reported))
		}
		return fmt.Sprintf("the log of n%d is less up-to-date. n%[1]d has %s, but n%d has %s", m.From, logEndWords(m.LogEnd), id, logEndWords(r.before.End))
	case raft.ReasonLeaseHeld:
		r.cite("thesis §4.2.3", "raft/vote.go")
		if r.before.Role == raft.Leader {
			return fmt.Sprintf("n%d is %s", id, r.standing())
		}
		return fmt.Sprintf("n%d heard from its leader, n%d, less than %s ago, within the minimum election timeout of %s",
			id, r.before.Leader, syntax.FormatDuration(r.silence), syntax.FormatDuration(r.timeoutMin))
	case raft.ReasonLowerTerm:
		return fmt.Sprintf("the request is for term %d, and n%d is already in term %d", m.Term, id, r.before.Term)
	}
	return r.whyBarred(reason)
}

// whyBarred gives the reasons for which a member neither votes nor campaigns.
func (r reception) whyBarred(reason raft.Reason) string {
	id := r.receiver()
	switch reason {
	case raft.ReasonStarted:
		return fmt.Sprintf("n%d has just started, and waits for the other voters to report their last committed entries", id)
	case raft.ReasonNotVoter:
		if self, _ := r.config.Find(id); self.Learner() && r.m.Type == raft.TimeoutNow {
			return fmt.Sprintf("n%d is not a voter in its configuration", id)
		}
		return fmt.Sprintf("a peer has committed a configuration that removes n%d or replaces its disk", id)
	case raft.ReasonWrongIncarnation:
		return fmt.Sprintf("the configuration of n%d records another disk for n%[1]d or for n%d", id, r.m.From)
	case raft.ReasonLogBehind:
		return fmt.Sprintf("n%d lacks %s, which a peer has reported as committed", id, entryWords(r.reported))
	}
	return reason.String()
}

func (r reception) countVote() {
	id, m := r.receiver(), r.m
	votes := either(m.Type == raft.RequestVoteReply, "votes", "pre-votes")
	switch {
	case m.Reject:
		r.say("n%d records the refusal.", id)
	case m.Type == raft.RequestVoteReply && r.before.Role == raft.PreCandidate:
		r.say("The election of n%d has timed out, but its term is unchanged, so n%[1]d still counts the vote.", id)
	default:
		granted := func(voter raft.NodeID) bool { return voter == m.From || slices.Contains(r.votes, voter) }
		r.say("n%d now has the %s of %s.", id, votes, r.tally(granted))
		if r.config.Quorum(granted) && r.after.Role == r.before.Role && r.before.End.Index == 0 {
			r.say("The first election of a cluster needs every voter. This is an addition to Raft.")
		}
	}
}

// tally names the voters that pass a test, and counts them in each half of the receiver's configuration.
func (r reception) tally(test func(raft.NodeID) bool) string {
	count := func(half func(raft.Member) bool, noun string) string {
		all := memberNames(&r.config, half)
		passed := memberNames(&r.config, func(m raft.Member) bool { return half(m) && test(m.ID) })
		return fmt.Sprintf("%d of the %d %s (a majority is %d)", len(passed), len(all), noun, len(all)/2+1)
	}
	names := memberNames(&r.config, func(m raft.Member) bool { return !m.Learner() && test(m.ID) })
	switch {
	case len(names) == 0:
		return "no voter"
	case r.config.Joint():
		r.cite("§6", "raft/quorum.go")
		return fmt.Sprintf("%s: %s, and %s. A joint configuration needs both majorities", enumerate(names), count(isOldVoter, "old voters"), count(isVoter, "new voters"))
	}
	return enumerate(names) + ": " + count(isVoter, "voters")
}

func (r reception) appendEntries() {
	id, prev := r.receiver(), r.m.Prev
	switch rejected := r.event(raft.EventAppendRejected); {
	case rejected != nil && rejected.Reason == raft.ReasonMissing:
		r.say("n%d rejects the request: its log ends at index %d, and lacks the preceding entry, %d.", id, r.before.End.Index, prev.Index)
	case rejected != nil:
		r.say("n%d rejects the request: its entry %d is of term %d, but the leader's entry %[2]d is of term %[4]d.", id, prev.Index, r.namedTerm, prev.Term)
	case prev.Index == 0:
		r.say("n%d accepts the request, which begins at the start of the log.", id)
	case prev.Term == r.namedTerm:
		r.say("n%d accepts the request: its log has the preceding %s.", id, entryWords(prev))
	default:
		r.say("n%d accepts the request: it considers its log committed up to index %d, and assumes that committed entries match.", id, r.before.Commit)
	}
	r.logChange()
	r.commitChange()
}

// logChange says which entries a follower deletes and appends.
func (r reception) logChange() {
	first := r.before.End.Index + 1
	if ev := r.event(raft.EventTruncated); ev != nil {
		first = ev.Index
		r.say("Its entry %d has another term than the leader's, so n%d deletes %s.", first, r.receiver(), entriesWords(first, r.before.End.Index))
	}
	switch {
	case r.after.End.Index >= first:
		r.say("n%d appends %s.", r.receiver(), entriesWords(first, r.after.End.Index))
	case len(r.m.Entries) > 0 && r.event(raft.EventAppendRejected) == nil:
		r.say("n%d already has these entries.", r.receiver())
	}
}

func (r reception) commitChange() {
	if r.after.Commit > r.before.Commit {
		r.say("n%d advances its commit index from %d to %d.", r.receiver(), r.before.Commit, r.after.Commit)
	}
}

// acknowledgement explains a successful AppendEntriesReply. consequence explains a rejection.
func (r reception) acknowledgement() {
	id, m := r.receiver(), r.m
	switch sender, _ := r.config.Find(m.From); {
	case m.Reject:
	case m.Unsynced:
		r.say("n%d may send n%d further entries, but does not count this response toward a majority.", id, m.From)
	case r.after.Commit > r.before.Commit:
		r.say("n%d now believes that entry %d is stored on %s.", id, r.after.Commit, r.tally(r.stores(r.after.Commit)))
		r.commitChange()
	case m.Match <= r.before.Commit:
		r.say("n%d records that n%d has its log up to index %d. n%[1]d already considers those entries committed.", id, m.From, m.Match)
	case sender.Learner():
		r.say("n%d records that n%d has its log up to index %d. n%[2]d is not a voter, so its copy does not count toward a majority.", id, m.From, m.Match)
	default:
		r.say("n%d now believes that entry %d is stored on %s.", id, m.Match, r.tally(r.stores(m.Match)))
		if r.namedTerm < r.before.Term && r.config.Quorum(r.stores(m.Match)) {
			r.say("But the entry is of term %d, and n%d leads term %d. A leader counts replicas only for an entry of its own term.", r.namedTerm, id, r.before.Term)
			r.cite("§5.4.2", "raft/commit.go")
		}
		r.say("The commit index stays at %d.", r.before.Commit)
	}
}

// stores returns a test of whether the leader knows, with this acknowledgement, that a member has stored an index.
func (r reception) stores(index raft.Index) func(raft.NodeID) bool {
	return func(id raft.NodeID) bool {
		if id == r.receiver() {
			return r.persisted >= index
		}
		return r.progressOf(id).Match >= index || id == r.m.From && r.m.Match >= index
	}
}

func (r reception) heartbeat() {
	id, m := r.receiver(), r.m
	if r.after.Leader == m.From {
		r.say("n%d accepts n%d as the leader of term %d, and restarts its election timer.", id, m.From, m.Term)
	} else {
		r.say("n%d knows that the process of n%d has exited, so its election timer keeps running.", id, m.From)
	}
	r.commitChange()
	if r.after.Commit < m.Commit {
		r.say("Its commit index stays at %d: n%d has %s, and can't tell from a heartbeat whether that log matches the leader's.", r.after.Commit, id, logEndWords(r.after.End))
	}
}

func (r reception) heartbeatReply() {
	id, m := r.receiver(), r.m
	if m.Unsynced {
		r.say("n%d does not count this response toward a majority.", id)
		return
	}
	r.say("n%d records that n%d still followed it in round %d.", id, m.From, m.Round)
	if r.readsServed > 0 {
		r.say("A majority has now confirmed the leadership of n%d, so the reads that waited for that confirmation get their read index.", id)
	}
}

func (r reception) readIndex() {
	id, from := r.receiver(), r.m.From
	if r.readsServed > 0 {
		asks := func(member raft.NodeID) bool { return member == id || member == from }
		r.say("n%d responds at once with its commit index, %d. The request shows that n%d still follows n%[1]d, so n%[1]d has the support of %[4]s.", id, r.after.Commit, from, r.tally(asks))
	} else {
		r.say("n%d holds the request until a majority has acknowledged a new round of heartbeats.", id)
	}
	if r.commitTerm < r.before.Term {
		r.say("n%d has not committed an entry in term %d yet, so its commit index, %d, may be stale. Raft requires a leader to wait for that commit.", id, r.before.Term, r.before.Commit)
		r.cite("§8", "raft/read.go")
	}
}

func (r reception) readIndexReply() {
	if r.m.Reject {
		r.say("n%d has no read index, and must ask again.", r.receiver())
		return
	}
	r.say("n%d may serve its read once it has applied the log up to index %d. So far it has applied the log up to index %d.", r.receiver(), r.m.Commit, r.before.Applied)
}

// consequence explains an event that verdict has left out.
func (r reception) consequence(ev raft.Event) {
	id := r.receiver()
	switch ev.Kind {
	case raft.EventBecameLeader:
		r.say("n%d becomes the leader of term %d.", id, ev.Term)
	case raft.EventBecameCandidate:
		r.say("n%d starts term %d as a candidate%s.", id, ev.Term, either(ev.Reason == raft.ReasonTimeoutNow, ", at once and without a pre-vote. Voters will consider its request although they have a leader", ""))
	case raft.EventBecameFollower:
		r.becameFollower(ev)
	case raft.EventCampaignRefused:
		r.say("n%d starts no election: %s.", id, r.whyBarred(ev.Reason))
	case raft.EventMatchLost:
		r.say("n%d lowers its next index for n%d to %d, and tries again from there.", id, ev.Peer, ev.Index+1)
	case raft.EventConfigAppended, raft.EventConfigCommitted, raft.EventConfigRolledBack:
		r.configChange(ev)
	case raft.EventTimeoutNowSent:
		r.say("n%d has the whole log, up to index %d, so n%d asks it to take over with TimeoutNow.", ev.Peer, ev.Index, id)
	case raft.EventMemberLostState:
		r.say("n%d concludes that the disk of n%d is an old copy, and stops counting its votes and acknowledgements.", id, ev.Peer)
	case raft.EventDisowned:
		r.say("n%d accepts the evidence that its disk is an old copy, and halts.", id)
	case raft.EventConflict:
		r.say("The log of n%d contradicts entries that n%d has committed, up to index %d. n%[2]d halts, because it may have the last copy.", ev.Peer, id, ev.Index)
	}
}

func (r reception) becameFollower(ev raft.Event) {
	id := r.receiver()
	switch {
	case ev.Reason == raft.ReasonElectionLost:
		r.say("Too many voters have refused, so n%d gives up and becomes a follower.", id)
	case ev.Reason == raft.ReasonRemoved:
		r.say("The committed configuration does not list n%d as a voter, so n%[1]d steps down.", id)
	case ev.Reason == raft.ReasonLogBehind:
		r.say("n%d gives up: %s.", id, r.whyBarred(ev.Reason))
	case ev.Reason == raft.ReasonLeaderHeard && r.before.Role != raft.Follower:
		r.say("Term %d has a leader, so n%d ends its campaign and follows n%d.", ev.Term, id, ev.Peer)
	}
}

func (r reception) configChange(ev raft.Event) {
	if ev.Index == 1 {
		return // the first entry of a cluster only records the initial members
	}
	id := r.receiver()
	switch {
	case ev.Kind == raft.EventConfigCommitted:
		r.say("n%d now considers the configuration in entry %d committed.", id, ev.Index)
	case ev.Kind == raft.EventConfigRolledBack && r.event(raft.EventConfigAppended) == nil:
		r.say("The deleted entry %d was a configuration, so n%d returns to %s.", ev.Index, id, configWords(&r.newConfig))
	case ev.Kind == raft.EventConfigRolledBack:
		r.say("The deleted entry %d was a configuration, which n%d stops using.", ev.Index, id)
	case ev.Index != r.after.Config.Index: // a later entry of the message has replaced this configuration
	case r.m.Type == raft.AppendEntriesReply:
		r.say("n%d completes the change with entry %d, %s.", id, ev.Index, configWords(&r.newConfig))
	default:
		r.say("A configuration takes effect when it is appended, committed or not, so n%d now uses %s.", id, configWords(&r.newConfig))
	}
	r.cite("§6", "raft/membership.go")
}
