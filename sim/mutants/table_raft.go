package main

var raftMutants = []mutant{
	{id: "1a", name: "a vote is sent before it is on disk", edits: []edit{
		{"raft/persist.go", "return w.issuedState.Term != n.term || w.issuedState.Vote != n.vote ||", "return w.issuedState.Term != n.term ||"},
		{"raft/persist.go", "case w.durable.Term == n.term && w.durable.Vote == n.vote:", "case w.durable.Term == n.term:"},
	}},
	{id: "1b", name: "votes are kept in memory only", edits: []edit{
		{"raft/persist.go", "return w.issuedState.Term != n.term || w.issuedState.Vote != n.vote ||", "return w.issuedState.Term != n.term ||"},
		{"raft/persist.go", "HardState{Term: n.term, Vote: n.vote, Commit: n.log.commit}", "HardState{Term: n.term, Commit: n.log.commit}"},
		{"raft/persist.go", "case w.durable.Term == n.term && w.durable.Vote == n.vote:", "case w.durable.Term == n.term:"},
		{"raft/persist.go", "case w.issuedState.Term == n.term && w.issuedState.Vote == n.vote:", "case w.issuedState.Term == n.term:"},
		{"raft/election.go", "d.Term == n.term && d.Vote == n.cfg.ID {", "d.Term == n.term {"},
	}},
	{id: "1c", name: "the WAL drops the vote of a batch", edits: []edit{
		{"wal/log.go", "	h.hard.Commit = min(h.hard.Commit, h.last.Index)\n	blocks", "	h.hard.Commit, h.hard.Vote = min(h.hard.Commit, h.last.Index), 0\n	blocks"},
	}},
	{id: "2a", name: "a term increase is not persisted", edits: []edit{
		{"raft/persist.go", "return w.issuedState.Term != n.term || w.issuedState.Vote != n.vote ||", "return w.issuedState.Vote != n.vote ||"},
		{"raft/persist.go", "case w.durable.Term == n.term && w.durable.Vote == n.vote:", "case w.durable.Vote == n.vote:"},
	}},
	{id: "2b", name: "a term without a vote is sent before it is on disk", edits: []edit{
		{"raft/persist.go", "case w.durable.Term == n.term && w.durable.Vote == n.vote:", "case w.durable.Term == n.term && w.durable.Vote == n.vote || n.vote == 0:"},
	}},
	{id: "3a", name: "the vote reply does not wait for the sync", edits: []edit{
		{"raft/vote.go", "n.sendInTerm(Message{Type: RequestVoteReply, To: m.From})", "n.send(Message{Type: RequestVoteReply, To: m.From})"},
	}},
	{id: "3b", name: "a candidate counts its own vote before the sync", edits: []edit{
		{"raft/election.go", "	transfer := why == ReasonTimeoutNow\n", "	n.ballot.record(n.cfg.ID, true)\n	transfer := why == ReasonTimeoutNow\n"},
		{"raft/election.go", "	if n.writer.durable.Term != n.term {\n", "	if n.writer.durable.Term > n.term {\n"},
	}, harmless: "Vote requests are still sent after the sync, so no response can precede it. Votes are tallied only when a response arrives or the sync completes."},
	{id: "4", name: "the up-to-date check compares only the index, not the last term", edits: []edit{
		{"raft/entry_log.go", "return other.Term > end.Term || other.Term == end.Term && other.Index >= end.Index", "return other.Index >= end.Index"},
	}},
	{id: "5", name: "the up-to-date check rejects a log of equal length", edits: []edit{
		{"raft/entry_log.go", "other.Term == end.Term && other.Index >= end.Index", "other.Term == end.Term && other.Index > end.Index"},
	}},
	{id: "6", name: "entries of earlier terms are committed by counting (Figure 8)", edits: []edit{
		{"raft/commit.go", "if n.log.term(i) != n.term {", "if false {"},
	}},
	{id: "7", name: "a new leader appends no no-op entry", edits: []edit{
		{"raft/election.go", "	n.appendOwn(EntryNoop, n.extNoopData())\n", ""},
		{"raft/election.go", "newLeaderState(n.log.last() + 1)", "newLeaderState(0)"},
	}},
	{id: "8a", name: "half of an even number of voters is a quorum", edits: []edit{
		{"raft/quorum.go", "return v[len(v)-(len(v)/2+1)]", "return v[len(v)-(len(v)+1)/2]"},
	}},
	{id: "8b", name: "half of the voters, rounded down, is a quorum", edits: []edit{
		{"raft/quorum.go", "return v[len(v)-(len(v)/2+1)]", "return v[len(v)-max(len(v)/2, 1)]"},
	}},
	{id: "9a", name: "a leader counts its own entries before they are on disk", edits: []edit{
		{"raft/progress.go", "return n.writer.persisted // the leader's own entries count only once they are durable", "return n.log.last()"},
	}},
	{id: "9b", name: "a superseded write still acknowledges its entries", edits: []edit{
		{"raft/persist.go", "	w.persisted = max(w.persisted, r.validTo)", "	w.persisted = max(w.persisted, r.last)"},
	}},
	{id: "10a", name: "a follower acknowledges entries before they are on disk", edits: []edit{
		{"raft/append.go", "	n.sendDurable(", "	n.send("},
	}},
	{id: "10b", name: "acknowledgements of truncated entries are not withdrawn", edits: []edit{
		{"raft/persist.go", "return m.Type == AppendEntriesReply && !m.Reject && m.Match >= from }", "return false && m.Match >= from }"},
	}, harmless: "An entry is truncated only in a later term than it was acknowledged in, and a term change withdraws all unsent messages. A snapshot that replaces the log lies beyond everything acknowledged in its term."},
	{id: "10c", name: "the driver sends messages before the write that they depend on", edits: []edit{
		{"member/replica/core_log.go", "	c.log.after = p.After\n", "	c.send(p.After, out)\n	c.log.after = nil\n"},
	}},
	{id: "11", name: "an append truncates although its entries match", edits: []edit{
		{"raft/append.go", "k := n.log.firstConflict(es)", "k := 0"},
	}},
	{id: "12", name: "a conflict may truncate below the commit index", edits: []edit{
		{"raft/append.go", "		if from <= n.log.commit {\n			n.drop(m, ReasonBelowCommit)\n			return false\n		}\n", ""},
	}, harmless: "The guard is unreachable: a message that ends at or below the commit index is acknowledged earlier, and one that starts below it is trimmed to it."},
	{id: "13a", name: "a follower's commit index isn't bounded by what the leader sent", edits: []edit{
		{"raft/append.go", "n.advanceCommit(min(m.Commit, last))", "n.advanceCommit(min(m.Commit, n.log.last()))"},
	}, harmless: "No stale entry follows an accepted message. The leader never probes below the last entry that both logs share, so the first message accepted in a term starts there. That message carries at least one entry (the leader's no-op comes later), which truncates any conflicting suffix. A reverted disk, which could break this argument, is fenced."},
	{id: "13b", name: "a heartbeat carries a commit index beyond the member's log", edits: []edit{
		{"raft/heartbeat.go", "	commit := min(p.match, n.log.commit)", "	commit := n.log.commit"},
		{"raft/append.go", "	if n.log.end().Term == m.Term {\n		n.advanceCommit(m.Commit)\n	}\n", "	n.advanceCommit(min(m.Commit, n.log.last()))\n"},
		{"raft/append.go", "	if m.Commit > n.log.last() {\n", "	if false {\n"},
	}},
	{id: "14", name: "a candidate ignores a leader of its own term", edits: []edit{
		{"raft/dispatch.go",
			"RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onVoteReply,\n		AppendEntries: (*Node).onAppendEntries, AppendEntriesReply: (*Node).onStale,\n		Heartbeat: (*Node).onHeartbeat, HeartbeatReply",
			"RequestVote: (*Node).onRequestVote, RequestVoteReply: (*Node).onVoteReply,\n		AppendEntries: (*Node).onStale, AppendEntriesReply: (*Node).onStale,\n		Heartbeat: (*Node).onStale, HeartbeatReply"},
	}},
	{id: "14b", name: "a member with an old term gets no response to its pre-vote request", tests: "./sim", run: "TestScenarios/lost-member-returns", edits: []edit{
		{"raft/dispatch.go", "	case RequestPreVote, RequestVote:\n		n.refuseVote(m, ReasonLowerTerm)\n	case Heartbeat:\n", "	case Heartbeat:\n"},
	}},
	{id: "15a", name: "a duplicated old rejection moves the next index below the match index", edits: []edit{
		{"raft/replicate.go", "p.state == SnapshotTransfer || prev <= p.match || prev > n.log.last() ||\n		p.state == Probe && prev != p.next-1 || p.state == Replicate && prev >= p.next", "prev > n.log.last()"},
		{"raft/progress.go", "p.state, p.next, p.paused = Probe, max(next, p.match+1), false", "p.state, p.next, p.paused = Probe, next, false"},
	}},
	{id: "15b", name: "a log that conflicts at the leader's first entry is probed forever", edits: []edit{
		{"raft/replicate.go", "	p.probe(min(agree.Index, below) + 1)\n", "	p.probe(min(agree.Index, m.Hint.Index) + 1)\n"},
	}, faults: "overtaken-leader"},
	{id: "16", name: "a request for a pre-vote raises the term", edits: []edit{
		{"raft/dispatch.go", "		return true // a pre-vote only proposes a term", "		break"},
	}},
	{id: "17", name: "a leader without a quorum does not step down (no CheckQuorum)", edits: []edit{
		{"raft/replicate.go", "	if !n.quorumActive() && !n.omitted.checkQuorum {", "	if false {"},
	}, faults: "bridge,one-way"},
	{id: "18a", name: "a leader accepts proposals during a leadership transfer", edits: []edit{
		{"raft/replicate.go", "	case n.leaderState.transferee != 0:\n		return EntryID{}, ErrTransferring\n", ""},
	}},
	{id: "18b", name: "TimeoutNow is sent before the transferee has caught up", edits: []edit{
		{"raft/transfer.go", "	if p.match == n.log.last() {\n		n.sendTimeoutNow(p)\n		return\n	}\n", "	if true {\n		n.sendTimeoutNow(p)\n		return\n	}\n"},
	}},
	{id: "19", name: "election timeouts are not randomized", edits: []edit{
		{"raft/node.go", "n.electionTimeout = n.cfg.ElectionTicks + n.cfg.Rand.IntN(n.cfg.ElectionTicks)", "n.electionTimeout = n.cfg.ElectionTicks"},
	}},
	{id: "20", name: "a durable commit index runs ahead of the durable entries", edits: []edit{
		{"member/replica/log_actor.go", "part.HardState.Commit = min(part.HardState.Commit, last)", "part.HardState.Commit = max(part.HardState.Commit, last-last)"},
		{"wal/log.go", "	h.hard.Commit = min(h.hard.Commit, h.last.Index)\n	blocks", "	blocks"},
	}},
}

var readMutants = []mutant{
	{id: "21", name: "a leader serves reads without a quorum round", edits: []edit{
		{"raft/read.go", "if f.number == 0 || !n.config().quorum(n.confirmedRound) {", "if f.number == 0 {"},
	}},
	{id: "21b", name: "a leader confirms every ReadIndex request without a quorum round", tests: "./sim", run: "TestScenarios/stale-question", edits: []edit{
		{"raft/read.go", "if n.log.commit >= l.noop && n.config().quorum(asks) {", "if asks(m.From) && n.log.commit >= l.noop {"},
	}},
	{id: "22", name: "reads are served before the first commit of the leader's term", edits: []edit{
		{"raft/read.go", "tooEarly := n.log.commit < l.noop &&", "tooEarly := false &&"},
	}},
	{id: "22b", name: "a follower's ReadIndex request is confirmed before the first commit of the leader's term", edits: []edit{
		{"raft/read.go", "if n.log.commit >= l.noop && n.config().quorum(asks) {", "if n.config().quorum(asks) {"},
	}},
	{id: "23", name: "a follower reads at its own commit index", edits: []edit{
		{"raft/read.go", "ready := ReadReady{ID: m.Read, Index: m.ReadIndex(), Term: m.Term}", "ready := ReadReady{ID: m.Read, Index: min(m.ReadIndex(), n.log.commit), Term: m.Term}"},
	}},
	{id: "24a", name: "a heartbeat response of an older round counts for a newer round", edits: []edit{
		{"raft/read.go", "return p != nil && p.ackedRound >= n.leaderState.reads.current.number", "return p != nil && p.ackedRound > 0"},
	}},
	{id: "24b", name: "the response to an older ReadIndex request counts for a newer request", edits: []edit{
		{"member/replica/reads.go", "len(q.rounds) > 0 && q.rounds[0].seq <= ready.ID.Seq {", "len(q.rounds) > 0 {"},
	}},
	{id: "24c", name: "reads join a quorum round that is already in flight", edits: []edit{
		{"member/replica/reads.go", "	retry := len(q.rounds) > 0 &&", "	if len(q.rounds) > 0 && c.role == raft.Leader {\n		newest := &q.rounds[len(q.rounds)-1]\n		q.inFlight += len(q.waiting)\n		newest.requests, q.waiting = append(newest.requests, q.waiting...), nil\n	}\n	retry := len(q.rounds) > 0 &&"},
	}, faults: "paused-leader"},
	{id: "24d", name: "a read is served before its index is applied", edits: []edit{
		{"member/replica/apply_actor.go", "uint64(a.ready[n].Index) <= a.state.AppliedIndex() {", "uint64(a.ready[n].Index) <= a.state.AppliedIndex()+1 {"},
	}},
	{id: "24e", name: "the acknowledgements of a read round also confirm the rounds pipelined after it", tests: "./sim", run: "TestScenarios/pipelined-read-rounds", edits: []edit{
		{"raft/read.go", "		r.extRoundConfirmed(ticks)\n", "		r.extRoundConfirmed(ticks)\n		if confirmed := r.slow; confirmed && r.current.number != 0 {\n			r.current.number = 1\n		}\n"},
	}},
	{id: "24f", name: "over slow links, reads join the heartbeat round in flight", tests: "./sim", run: "TestScenarios/pipelined-read-rounds", edits: []edit{
		{"raft/ext_read_pipeline.go", "	n.broadcastHeartbeat()\n", "	if len(l.reads.waiting) > 0 {\n		l.reads.current.remote, l.reads.waiting = append(l.reads.current.remote, l.reads.waiting...), nil\n		return\n	}\n	n.broadcastHeartbeat()\n"},
	}},
	{id: "24g", name: "a pipelined read round has the read index of the oldest round in flight", tests: "./sim", run: "TestScenarios/pipelined-read-index", edits: []edit{
		{"raft/ext_read_pipeline.go", "index: n.log.commit", "index: l.reads.current.index"},
	}},
	{id: "24h", name: "over slow links, a member's pipelined ReadIndex requests share the first response", tests: "./sim", run: "TestScenarios/pipelined-read-index", edits: []edit{
		{"member/replica/reads.go", "	q.start = c.now\n", "	q.start = c.now\n	if len(q.rounds) > 0 && !retry {\n		id.Seq = q.rounds[0].seq\n	}\n"},
	}},
	{id: "24i", name: "the leader's read rounds in flight are not bounded", tests: "./raft", run: "TestReadRoundsAreBounded", edits: []edit{
		{"raft/ext_read_pipeline.go", " || 1+len(r.pipelined) >= readRoundsMax", ""},
	}},
	{id: "24j", name: "a member's ReadIndex requests in flight are not bounded", tests: "./member/replica", run: "TestReadRoundsAreBounded", edits: []edit{
		{"member/replica/reads.go", " && len(q.rounds) < readRoundsMax", ""},
	}},
}

var memberMutants = []mutant{
	{id: "26", name: "a second membership change starts while one is in progress", edits: []edit{
		{"raft/membership.go", "	case n.configPending():\n		return ErrConfigPending\n", ""},
	}},
	{id: "27", name: "a membership change starts before the leader has committed in its term", edits: []edit{
		{"raft/membership.go", "	case n.log.commit < n.leaderState.noop && !n.omitted.changeRule:\n		return ErrNotReady\n", ""},
	}, harmless: "The 2015 bug needs changes without joint consensus. An old leader's uncommitted joint entry still needs a majority of the previous voters, and each such majority has since accepted an entry of a later term, so the old leader can neither be elected nor commit."},
	{id: "28", name: "in the joint phase the new majority alone decides", edits: []edit{
		{"raft/quorum.go", "	return min(in, out)", "	if in != noVoters {\n		return in\n	}\n	return min(in, out)"},
	}},
	{id: "29", name: "the leader uses a configuration once committed, followers once appended", edits: []edit{
		{"raft/membership.go", "func (n *Node) config() *Configuration { return &n.configs.active().Config }",
			"func (n *Node) config() *Configuration {\n	if n.role == Leader {\n		c := n.configs.at(n.log.commit)\n		return &c.Config\n	}\n	return &n.configs.active().Config\n}"},
	}},
	{id: "30a", name: "learners count in the quorum", edits: []edit{
		{"raft/quorum.go", "in := c.majority(match, func(m *Member) bool { return m.Voter })", "in := c.majority(match, func(m *Member) bool { return m.Voter || m.Learner() })"},
	}},
	{id: "30b", name: "a learner campaigns", edits: []edit{
		{"raft/election.go", "if m, ok := c.Config.Find(n.cfg.ID); ok && m.votes() {", "if _, ok := c.Config.Find(n.cfg.ID); ok {"},
	}},
	{id: "31", name: "a learner that has not yet seen its promotion refuses to vote", edits: []edit{
		{"raft/vote.go", "	return n.extVetoesVote(m, why)\n", "	if n.mayCampaign() == ReasonNotVoter {\n		return ReasonWrongIncarnation\n	}\n	return n.extVetoesVote(m, why)\n"},
	}},
	{id: "32a", name: "a removed leader does not step down", edits: []edit{
		{"raft/membership.go", "		n.stepDownRemoved()\n", ""},
	}},
	{id: "32b", name: "a member that is leaving counts as an incoming voter", edits: []edit{
		{"raft/configuration.go", "m.OldVoter, m.Voter, m.Leaving = m.Voter, false, true", "m.OldVoter, m.Voter, m.Leaving = m.Voter, m.Voter, false"},
	}},
	{id: "33", name: "a learner is promoted regardless of its lag", edits: []edit{
		{"raft/membership.go", " || p.match < n.writer.persisted-n.writer.persisted/10", ""},
	}},
	{id: "34a", name: "a snapshot carries the configuration that the member started with", edits: []edit{
		{"member/replica/apply_actor.go", "	a.config = raft.ConfigAt{At: e.ID(), Config: config}\n", ""},
	}},
	{id: "34b", name: "an installed snapshot's configuration is ignored", edits: []edit{
		{"raft/snapshot.go", "	n.configs.stack = []ConfigAt{meta.Config}\n", ""},
	}},
	{id: "34c", name: "a truncated configuration stays in force", edits: []edit{
		{"raft/append.go", "	n.rollBackConfigs(from)\n", ""},
	}},
}
