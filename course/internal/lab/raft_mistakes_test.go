package lab

// The wrong solutions of the lab "raft" are edits of the short Raft. The name of each begins with the check that must
// catch the mistake, whatever the seeds are. An edit may use the spare fields n.count and n.flag.

// Code that several solutions edit.
const (
	voteReplyGuard   = "n.role != consensus.Candidate || m.Term != n.currentTerm || !m.VoteGranted"
	upToDateRule     = "m.LastLogTerm > n.lastTerm() || m.LastLogTerm == n.lastTerm() && m.LastLogIndex >= n.lastIndex()"
	randomTimeout    = "n.host.Rand().IntN(n.config.ElectionSpreadTicks)"
	ownNoOp          = "n.Propose(consensus.NoOp)"
	ownCopy          = "n.acknowledge(n.config.ID, n.lastIndex())"
	currentTermRule  = " && n.entry(index).Term == n.currentTerm"
	storeSuffix      = "for i, entry := range m.Entries {"
	followLeader     = "n.role = consensus.Follower\n\tn.resetElectionTimer()"
	raiseMatch       = "n.matchIndex[from] = max(n.matchIndex[from], m.MatchIndex)"
	writeVote        = "n.written = n.host.Write(voteRecord{term, votedFor})"
	writeEntries     = "n.written = n.host.Write(entriesRecord{index, entries})"
	takeSnapshot     = "n.storeSnapshot(index, slices.Clone(n.log[index-n.base:]), state)"
	installGuard     = "!n.hasEntry(m.LastIncludedIndex, m.LastIncludedTerm)"
	roundConfirmed   = "n.reads[0].round <= n.reachedByQuorum(n.confirmed)"
	ownTermApplied   = "n.entry(n.lastApplied).Term != n.currentTerm"
	readOnlyAsLeader = "return false\n\t}\n\tn.round++"
)

var generalRaftRequirements = []requirement{
	given("Each stage keeps the requirements"),
	need("The code is deterministic",
		edit("first-leader: the global random source", "n.host.Rand().IntN", "rand.IntN"),
		edit("first-leader: a global counter", randomTimeout, "calls % 19; calls += 1 + calls/7", "const maxEntries", "var calls int\nconst maxEntries"),
		edit("random-elections: the order of a map", "for _, peer := range n.peers {\n\t\tn.sendEntries(peer)", "for peer := range n.nextIndex {\nif peer != n.config.ID { n.sendEntries(peer) }")),
	need("Every call returns",
		edit("first-leader: a nil map", "n.votes = map[consensus.ID]bool{}", ""),
		edit("first-leader: an endless loop", "n.timer--", "for n.timer > 0 {}")),
	need("`View` reports",
		edit("first-leader: no view", "View() consensus.View", "view() consensus.View"),
		edit("first-leader: the view hides the role", "Role: n.role, ", ""),
		edit("first-leader: the view hides the term", "Term: n.currentTerm, Vote:", "Vote:"),
		edit("two-candidates: the view hides the vote", "Vote: n.votedFor, ", ""),
		edit("agreement: the view hides the commit index", " Commit: n.commitIndex,", ""),
		edit("agreement: the view hides the log", "SnapshotIndex: n.base, LastIndex: n.lastIndex(), Entry: n.entry,", ""),
		edit("agreement: the view shows the log as compacted", "SnapshotIndex: n.base,", "SnapshotIndex: n.lastIndex(),"),
		unsafe("one-vote: NotRaft hides two leaders", `Name: "short-raft",`, `Name: "short-raft", NotRaft: true,`, "n.votedFor == 0 ||", "true ||")),
}

var electionStageRequirements = []requirement{
	given("Stage 1", "Read §5.1"),
	need("A term has at most one leader",
		unsafe("one-vote: two votes in one term", "n.votedFor == 0 ||", "true ||"),
		edit("two-candidates: a heartbeat clears the vote", followLeader, followLeader+"\nn.votedFor = 0"),
		edit("two-candidates: a candidate doesn't record its own vote", "n.currentTerm+1, n.config.ID", "n.currentTerm+1, 0")),
	need("only with the votes of a majority",
		unsafe("no-majority: half of the votes win", "len(n.votes) >= n.ElectionQuorum", "2*len(n.votes) >= len(n.config.Members)"),
		unsafe("no-majority: a duplicated vote counts twice", "n.votes[voter] = true", "n.votes[consensus.ID(len(n.votes))] = true"),
		unsafe("two-candidates: a refusal counts as a vote", " || !m.VoteGranted", ""),
		unsafe("late-votes: a stale vote counts", voteReplyGuard, "n.role != consensus.Candidate || !m.VoteGranted"),
		unsafe("late-votes: votes carry over to the next election", "n.votes = map[consensus.ID]bool{}", "if n.votes == nil { n.votes = map[consensus.ID]bool{} }")),
	need("A connected majority elects",
		edit("tied-votes: a fixed timeout", randomTimeout, "0"),
		edit("tied-votes: the timeout is chosen only once", randomTimeout, "int(n.count)", "n.host, n.config = host, config", "n.host, n.config = host, config\nn.count = uint64("+randomTimeout+")"),
		edit("tied-votes: a candidate never retries", "} else {\n\t\tn.Campaign()", "} else if n.role == consensus.Follower {\nn.Campaign()"),
		edit("first-leader: a new term keeps the old vote", "n.storeVote(term, 0)", "n.storeVote(term, n.votedFor)"),
		edit("lone-candidate: votes are counted only on a reply", "n.sendAfterSync(n.config.ID, requestVoteReply{Term: n.currentTerm, VoteGranted: true})", "n.votes[n.config.ID] = true")),
	need("While a leader's messages arrive",
		edit("first-leader: a heartbeat doesn't reset the timer", followLeader, "n.role = consensus.Follower"),
		edit("first-leader: heartbeats use the election timer", "n.timer = n.config.HeartbeatTicks", "n.resetElectionTimer()")),
	need("a request or a reply shows a newer term",
		edit("stale-leader: the term of a reply is ignored", "n.observeTerm(m.Term)\n\t\tn.onAppendEntriesReply", "n.onAppendEntriesReply"),
		edit("stale-leader: a deposed leader gets no reply", "n.sendAfterSync(leader, appendEntriesReply{Term: n.currentTerm})", ""),
		unsafe("stale-leader: a leader takes the new term and stays the leader", "n.role = consensus.Follower\n\tn.storeVote", "n.storeVote")),
	need("A candidate follows the leader", edit("two-candidates: a candidate ignores the winner", followLeader, "n.resetElectionTimer()")),
	need("don't delay an election", edit("stale-leader: a stale heartbeat resets the timer", "if term < n.currentTerm {", "if term < n.currentTerm {\nif n.role != consensus.Leader { n.resetElectionTimer() }")),
	need("a whole election timeout", edit("patient-voter: a vote doesn't reset the timer", "candidate)\n\t\tn.resetElectionTimer()", "candidate)")),
	need("The timeouts come from",
		edit("timeouts: constant timeouts", "n.config.ElectionTicks + "+randomTimeout, "20 + n.host.Rand().IntN(20)"),
		edit("timeouts: a heartbeat at every tick", "n.timer = n.config.HeartbeatTicks", "n.timer = 1"),
		edit("tied-votes: a campaign doesn't reset the timer", "n.config.ID)\n\tn.resetElectionTimer()", "n.config.ID)")),
	need("`Campaign` makes any member",
		edit("first-leader: Campaign does nothing", "n.Campaign()", "n.campaign()", "func (n *Node) Campaign() {", "func (n *Node) Campaign() {}\nfunc (n *Node) campaign() {"),
		edit("lone-candidate: a leader campaigns", "Campaign() {\n\tif n.role == consensus.Leader {", "Campaign() {\nif false {")),
}

var replicationStageRequirements = []requirement{
	given("Stage 2", "Read §5.3"),
	need("The leader accepts every command",
		edit("agreement: every command is refused", "Command) bool {\n\tif n.role != consensus.Leader {", "Command) bool {\nif command != consensus.NoOp {"),
		unsafe("search-writes: a follower appends commands", "Command) bool {\n\tif n.role != consensus.Leader {", "Command) bool {\nif n.role != consensus.Leader {\nn.log = append(n.log, consensus.Entry{Term: n.currentTerm, Command: command})"),
		edit("lone-leader: the commit index moves only on a follower's reply", "n.advanceCommitIndex()\n", "if from != n.config.ID { n.advanceCommitIndex() }\n")),
	need("Every member passes every committed entry",
		edit("agreement: followers never apply", "n.commit(min(m.LeaderCommit, lastNew))", ""),
		unsafe("agreement: no-ops are not applied", "n.lastApplied++", "n.lastApplied++\nif n.entry(n.lastApplied).Command == consensus.NoOp { continue }")),
	need("No two members apply different commands",
		unsafe("long-repair: the term of the preceding entry is not checked", "!n.hasEntry(m.PrevLogIndex, m.PrevLogTerm)", "m.PrevLogIndex > n.lastIndex()"),
		unsafe("stale-tail: a heartbeat skips the consistency check", "!n.hasEntry(m.PrevLogIndex, m.PrevLogTerm)", "!n.hasEntry(m.PrevLogIndex, m.PrevLogTerm) && (len(m.Entries) > 0 || m.PrevLogIndex > n.lastIndex())"),
		unsafe("long-repair: conflicting entries stay", "!n.hasEntry(index, entry.Term)", "index > n.lastIndex() && entry.Term > 0"),
		unsafe("stale-tail: a follower commits up to the end of its log", "min(m.LeaderCommit, lastNew)", "min(m.LeaderCommit, n.lastIndex())"),
		unsafe("search-failover: a deposed leader's entries are accepted", "if term < n.currentTerm {", "if false {")),
	need("only when a majority stores the entry",
		edit("half-quorum: half of the members commit", "values[len(values)-n.ReplicationQuorum]", "values[len(values)/2]"),
		unsafe("no-quorum: sent entries count as stored", "n.nextIndex[follower] = last + 1", "n.nextIndex[follower], n.matchIndex[follower] = last+1, last"),
		unsafe("figure-8: an entry of an earlier term is committed by counting", currentTermRule, ""),
		unsafe("figure-8-backlog: the same, with large batches", currentTermRule, "", "const maxEntries", "const maxEntries = 1024\nconst _"),
		unsafe("figure-8: the same, in a Raft without no-ops", currentTermRule, "", ownNoOp, ownCopy+"\nn.broadcastEntries()"),
		unsafe("late-replies: matchIndex survives from an earlier term", "n.matchIndex = map[consensus.ID]uint64{}", "if n.matchIndex == nil { n.matchIndex = map[consensus.ID]uint64{} }"),
		unsafe("longer-follower: a follower acknowledges its whole log", "n.acknowledge(leader, lastNew)", "n.acknowledge(leader, n.lastIndex())", ownNoOp, "n.broadcastEntries()")),
	need("at least as up-to-date",
		unsafe("outdated-candidates: no election restriction", upToDateRule, "true"),
		unsafe("outdated-candidates: only the last terms are compared", upToDateRule, "m.LastLogTerm >= n.lastTerm()"),
		unsafe("outdated-candidates: the longer log wins", upToDateRule, "m.LastLogIndex >= n.lastIndex()"),
		unsafe("outdated-candidates: a later term or a longer log wins", upToDateRule, "m.LastLogTerm > n.lastTerm() || m.LastLogIndex >= n.lastIndex()"),
		unsafe("outdated-candidates: a candidate reports its current term as its last", "LastLogTerm: n.lastTerm()", "LastLogTerm: n.currentTerm"),
		edit("outdated-candidates: a candidate needs the later term and the longer log", upToDateRule, "m.LastLogTerm >= n.lastTerm() && m.LastLogIndex >= n.lastIndex()")),
	need("doesn't postpone the campaigns",
		edit("hopeless-candidate: every newer term resets the timer", "if n.role == consensus.Leader {\n\t\tn.resetElectionTimer()", "{\nn.resetElectionTimer()")),
	need("Late and duplicated messages",
		unsafe("late-append: an old AppendEntries truncates the log", storeSuffix, "n.storeEntries(m.PrevLogIndex+1, m.Entries)\n"+storeSuffix),
		unsafe("late-append: the same, but only uncommitted entries and not for heartbeats", storeSuffix, "if len(m.Entries) > 0 && m.PrevLogIndex+uint64(len(m.Entries)) >= n.commitIndex { n.storeEntries(m.PrevLogIndex+1, m.Entries) }\n"+storeSuffix),
		unsafe("no-quorum: duplicated entries are appended again", storeSuffix, "if len(m.Entries) > 0 { n.storeEntries(n.lastIndex()+1, m.Entries) }\n"+storeSuffix),
		unsafe("late-replies: a stale acknowledgement counts", "n.role != consensus.Leader || m.Term != n.currentTerm", "n.role != consensus.Leader"),
		unsafe("unanswered-entry: a reply acknowledges all entries sent so far", raiseMatch, "n.matchIndex[from] = max(n.nextIndex[from]-1, m.MatchIndex)"),
		unsafe("random-network: an old commit index repeats commands", "max(n.commitIndex, index)", "index\nn.lastApplied = min(n.lastApplied, index)")),
	need("without waiting for its next heartbeat", edit("prompt-commit: entries wait for the heartbeat", "n.broadcastEntries()\n\treturn true", "if command == consensus.NoOp { n.broadcastEntries() }\nreturn true")),
	need("makes up for lost messages", edit("agreement: rejections are ignored", "n.nextIndex[from] = min(n.nextIndex[from], m.RetryIndex)", "")),
	need("within 100 round trips", edit("long-repair: one entry back in each round trip", "RetryIndex: n.retryIndex(m.PrevLogIndex)", "RetryIndex: m.PrevLogIndex", "n.nextIndex[follower] = last + 1", "", "if from != n.config.ID &&", "if false &&")),
	need("doesn't keep sending entries", edit("long-repair: every message has the whole log", "max(n.nextIndex[follower]-1, n.base)", "n.base", "maxEntries = 64", "maxEntries = 1 << 20")),
}

var persistenceStageRequirements = []requirement{
	given("Stage 3", `Read "Persistent state"`, "A power cut loses the node"),
	need("A member restarts as a follower",
		unsafe("power-loss: nothing is written", writeVote, "", writeEntries, ""),
		unsafe("power-loss: the log is not written", writeEntries, ""),
		unsafe("durable-vote: the vote is not written", "voteRecord{term, votedFor}", "voteRecord{term, 0}"),
		unsafe("durable-vote: the vote is written only with a new term", "n.storeVote(n.currentTerm, candidate)", "n.votedFor = candidate"),
		unsafe("durable-term: the term is written only with a vote", "n.storeVote(term, 0)", "n.currentTerm, n.votedFor = term, 0"),
		unsafe("random-crashes: the recovered log counts as committed", "}\n\tn.replay(records)", "}\nn.replay(records)\nn.commit(n.lastIndex())")),
	need("don't return after a restart", unsafe("replaced-entries: recovery doesn't truncate", "n.log[:r.Index-n.base]", "n.log")),
	need("A vote counts only once it is durable",
		unsafe("unsynced-vote: a vote is sent before its sync", "n.sendAfterSync(candidate,", "n.host.Send(candidate,"),
		unsafe("unsynced-vote: a repeated vote is sent before the sync", "if granted {", "if granted && n.votedFor == candidate { n.host.Send(candidate, requestVoteReply{n.currentTerm, true}) }\nif granted {"),
		unsafe("unsynced-vote: a candidate doesn't wait for its sync", "n.sendAfterSync(n.config.ID,", "n.host.Send(n.config.ID,", "n.sendAfterSync(peer,", "n.host.Send(peer,")),
	need("A copy of an entry counts only",
		unsafe("unsynced-follower: entries are acknowledged before their sync", "n.acknowledge(leader, lastNew)", "n.host.Send(leader, appendEntriesReply{n.currentTerm, true, lastNew, 0})"),
		unsafe("unsynced-follower: a heartbeat acknowledges unsynced entries", "n.acknowledge(leader, lastNew)", "if len(m.Entries) == 0 { n.host.Send(leader, appendEntriesReply{n.currentTerm, true, lastNew, 0}) }\nn.acknowledge(leader, lastNew)"),
		unsafe("unsynced-follower: any sync releases all replies", " && n.held[0].write <= write", ""),
		unsafe("replaced-entries: the durable index survives a truncation", "n.synced = write", "if n.synced = write; write == n.written { n.count = max(n.count, n.lastIndex()) }",
			"n.acknowledge(leader, lastNew)", "if lastNew <= n.count { n.host.Send(leader, appendEntriesReply{n.currentTerm, true, lastNew, 0}) }\nn.acknowledge(leader, lastNew)"),
		unsafe("unsynced-alone: a single member commits at once", ownCopy, ownCopy+"\nif len(n.peers) == 0 { n.commit(n.lastIndex()) }"),
		unsafe("unsynced-leader: the leader counts its unsynced copy", ownCopy, "n.matchIndex[n.config.ID] = n.lastIndex()\n"+ownCopy)),
}

var snapshotStageRequirements = []requirement{
	given("Stage 4", "Read §7", "fits in one message"),
	need("the member discards the covered entries",
		edit("compaction: no method Snapshot", ") Snapshot(", ") snapshot("),
		edit("compaction: Snapshot does nothing", takeSnapshot, ""),
		edit("compaction: only the view is compacted", takeSnapshot, "n.count = index", "SnapshotIndex: n.base", "SnapshotIndex: n.count"),
		edit("compaction: the disk keeps all records", "n.host.Replace(", "n.host.Write(")),
	need("loses no other persistent state",
		unsafe("empty-log: a snapshot loses the vote", "voteRecord{n.currentTerm, n.votedFor}", "voteRecord{n.currentTerm, 0}"),
		unsafe("empty-log: a snapshot loses the term", "voteRecord{n.currentTerm, n.votedFor}", "voteRecord{}"),
		edit("busy-snapshots: a snapshot loses the later entries", "base, log, state})", "base, log[:1], state})")),
	need("during `Start`",
		edit("compaction: the state machine is not restored", "r.State\n\t\t\tn.restoreStateMachine()", "r.State\nn.commitIndex, n.lastApplied = n.base, n.base"),
		edit("compaction: lastApplied stays below the snapshot", "n.commitIndex, n.lastApplied = n.base, n.base", "n.commitIndex = n.base"),
		unsafe("relayed-snapshot: a restarted member sends an empty snapshot", "r.State\n\t\t\tn.restoreStateMachine()", "r.State\nn.restoreStateMachine()\nn.state = nil")),
	need("covers the whole log", unsafe("empty-log: an empty log has the last term 0", "{ return n.entry(n.lastIndex()).Term }", "{ if len(n.log) == 1 { return 0 }; return n.entry(n.lastIndex()).Term }")),
	need("catches up from the leader's snapshot",
		edit("compaction: no snapshot is sent", "n.sendSnapshot(from)", ""),
		edit("lost-snapshot: a snapshot is sent only once", "n.sendSnapshot(from)", "if !n.flag { n.sendSnapshot(from) }\nn.flag = true"),
		edit("compaction: an installed snapshot is not written", "n.storeSnapshot(m.LastIncludedIndex, []consensus.Entry{{Term: m.LastIncludedTerm}}, m.Data)", "n.base, n.log, n.state = m.LastIncludedIndex, []consensus.Entry{{Term: m.LastIncludedTerm}}, m.Data"),
		edit("unsynced-snapshot: a snapshot is acknowledged before its sync", "n.acknowledge(leader, m.LastIncludedIndex)", "n.host.Send(leader, appendEntriesReply{n.currentTerm, true, m.LastIncludedIndex, 0})"),
		edit("lost-snapshot: a long log needs no snapshot", installGuard, "m.LastIncludedIndex > n.lastIndex()")),
	need("A late message never moves",
		unsafe("late-snapshot: an old snapshot is installed", installGuard, "true"),
		unsafe("prefix-snapshot: a new snapshot discards later entries", installGuard, "m.LastIncludedIndex > n.commitIndex"),
		unsafe("repeated-snapshot: a repeated snapshot discards later entries", installGuard, "m.LastIncludedIndex >= n.commitIndex"),
		edit("late-snapshot: an old AppendEntries reaches below the snapshot", "index < n.base || ", "")),
}

var readStageRequirements = []requirement{
	given("Stage 5", "Read §8", "have no reads"),
	need("The leader accepts every read",
		edit("read-only: no method Read", ") Read(", ") read("),
		edit("read-only: reads are never served", "n.host.ServeRead(n.reads[0].id)", ""),
		edit("read-only: a new read replaces the waiting reads", "append(n.reads, pendingRead", "append(n.reads[:0], pendingRead"),
		edit("lone-reader: reads are served only on a follower's reply", "n.serveReads()\n", "if from != n.config.ID { n.serveReads() }\n"),
		edit("new-leader-read: no no-op", ownNoOp, "n.broadcastEntries()")),
	need("Another member refuses a read", edit("replayed-reads: a follower accepts reads and ignores them", readOnlyAsLeader, "return true\n}\nn.round++")),
	need("may drop an accepted read only", edit("quiet-reads: a follower drops every second read", readOnlyAsLeader, "n.flag = !n.flag\nreturn n.flag\n}\nn.round++")),
	need("as soon as that is safe", edit("handover-reads: a new leader drops its first reads", ownTermApplied+" {", ownTermApplied+" {\nn.reads = nil")),
	need("A read sees every write",
		unsafe("deposed-reader: the leader doesn't confirm its role", roundConfirmed, "true"),
		unsafe("search-reads: no confirmation", roundConfirmed, "true"),
		unsafe("deposed-reader: a follower serves reads", readOnlyAsLeader, "n.host.ServeRead(id)\nreturn true\n}\nn.round++"),
		unsafe("deposed-reader: a duplicated confirmation counts twice", "n.round++", "n.round++\nn.count = 0", "n.confirmed[from] = max(", "if m.Round == n.round { n.count++ }\nn.confirmed[from] = max(", roundConfirmed, "int(n.count) >= n.ReplicationQuorum"),
		unsafe("new-leader-read: a read before the first commit of the term", ownTermApplied, "false"),
		unsafe("late-confirmation: an earlier round confirms a later read", "max(n.confirmed[from], m.Round)", "n.round"),
		unsafe("restarted-reader: a round of an earlier term counts", " && m.Term == n.currentTerm {", " {"),
		unsafe("late-requests: a reply has the current term and the round of an earlier term", "if m.Term == n.currentTerm {\n\t\t\tn.host.Send(from, confirm", "if m.Term = n.currentTerm; true {\nn.host.Send(from, confirm"),
		unsafe("forgotten-reads: a round from before a restart counts", "n.role == consensus.Leader && m.Term == n.currentTerm {", "m.Term == n.currentTerm {")),
	need("doesn't depend on clocks",
		unsafe("deposed-reader: a lease", "n.timer--", "n.timer--\nn.count = max(n.count, 1) - 1", "n.host.ServeRead(n.reads[0].id)", "if n.count == 0 { n.count = 10 }\nn.host.ServeRead(n.reads[0].id)", roundConfirmed, "(n.count > 0 || "+roundConfirmed+")")),
	need("Reads add nothing to the log", edit("read-only: a no-op for each read", "n.round++", "n.round++\n"+ownNoOp)),
}
