package main

// lateMutants are about answers and decisions that come when their time, or the one
// whom they were meant for, is another.
var lateMutants = []mutant{
	{id: "78a", name: "a leader counts entries that were acknowledged to it in an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != AppendEntriesReply {\n"},
	}},
	{id: "78b", name: "a leader counts heartbeats that were echoed to it in an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != HeartbeatReply {\n"},
	}},
	{id: "78c", name: "a candidate counts votes that it was given in an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != RequestVoteReply {\n"},
	}},
	{id: "78d", name: "the end of a lease counts that was decided in an earlier leadership", edits: []edit{
		{"server/replica/core_actor.go", "c.node.Role() == raft.Leader && c.node.Term() == ev.Term {", "c.node.Role() == raft.Leader {"},
	}},
	{id: "78e", name: "a leader goes on with the deadlines of its earlier leadership", edits: []edit{
		{"server/replica/apply_actor.go", "		a.leadTerm = ev.Term\n		a.lessor.follow()\n", "		a.leadTerm = ev.Term\n		if a.lessor.term != 0 && ev.Term != 0 {\n			a.lessor.term = ev.Term\n		}\n"},
	}},
	{id: "78f", name: "progress is told of what is applied, though its events are still to be sent", edits: []edit{
		{"server/replica/apply_watch.go", "	case WatchProgressEvent:\n		a.hub.Publish(a.emit)\n", "	case WatchProgressEvent:\n"},
		{"mvcc/hub.go", "	return []WatchResponse{{ID: NoWatchID, Revision: h.published}}", "	return []WatchResponse{{ID: NoWatchID, Revision: h.store.rev}}"},
	}},
	{id: "79a", name: "a candidate counts votes that were given to another member", edits: []edit{
		{"raft/dispatch.go", "	case m.To != n.cfg.ID:\n", "	case m.To != n.cfg.ID && m.Type != RequestVoteReply:\n"},
	}},
	{id: "79b", name: "a member counts pre-votes that were given to another one", edits: []edit{
		{"raft/dispatch.go", "	case m.To != n.cfg.ID:\n", "	case m.To != n.cfg.ID && m.Type != RequestPreVoteReply:\n"},
	}},
}

// creditMutants hand an actor, or a watcher that stands still, more than it has room for.
var creditMutants = []mutant{
	{id: "79c", name: "entries go to the state machine however far it is behind", edits: []edit{
		{"server/replica/core_actor.go", "			c.applyCredit -= bytes\n", ""},
	}},
	{id: "79d", name: "events go to a watcher that has no room for them", edits: []edit{
		{"mvcc/deliver.go", "		if !w.torn && !w.stream.credit.some() {\n", "		if false {\n"},
	}},
	{id: "79e", name: "what is remembered of the others goes to a log that stands still, again and again", edits: []edit{
		{"server/replica/forgotten.go", "	if c.marks.underWay || turns", "	if turns"},
	}},
	{id: "79f", name: "reads that wait for a state machine which stands still are not counted", edits: []edit{
		{"server/replica/writes.go", " + int(c.reads.passedOn-c.reads.answered)", ""},
	}, tests: "./server/replica", run: "TestStalledStateMachine"},
}
