package main

// lateMutants accept responses and decisions that arrive too late, or at another recipient than intended.
var lateMutants = []mutant{
	{id: "78a", name: "a leader counts acknowledgements from an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != AppendEntriesReply {\n"},
	}},
	{id: "78b", name: "a leader counts heartbeat responses from an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != HeartbeatReply {\n"},
	}},
	{id: "78c", name: "a candidate counts votes from an earlier term", edits: []edit{
		{"raft/dispatch.go", "	if m.Term < n.term {\n", "	if m.Term < n.term && m.Type != RequestVoteReply {\n"},
	}},
	{id: "78d", name: "a lease expiry decided in an earlier leadership counts", edits: []edit{
		{"member/replica/core_apply.go", "c.node.Role() == raft.Leader && c.node.Term() == ev.Term {", "c.node.Role() == raft.Leader {"},
	}, faults: "away-and-back"},
	{id: "78e", name: "a leader keeps the lease deadlines of its earlier leadership", edits: []edit{
		{"member/replica/apply_actor.go", "		a.leadTerm = ev.Term\n		a.lessor.Follow()\n", "		a.leadTerm = ev.Term\n		a.lessor.Continue(ev.Term)\n"},
		{"member/internal/expiry/lessor.go", "// Term returns", "func (l *Lessor) Continue(term raft.Term) {\n	if l.term != 0 && term != 0 {\n		l.term = term\n	}\n}\n\n// Term returns"},
	}},
	{id: "78f", name: "progress is reported for applied revisions whose events are still unsent", edits: []edit{
		{"member/replica/apply_watch.go", "	case WatchProgressEvent:\n		a.hub.Publish(a.emit)\n", "	case WatchProgressEvent:\n"},
		{"mvcc/hub.go", "	return []WatchResponse{{ID: NoWatchID, Revision: h.published}}", "	return []WatchResponse{{ID: NoWatchID, Revision: h.store.rev}}"},
	}},
	{id: "79a", name: "a candidate counts votes granted to another member", edits: []edit{
		{"raft/validate.go", "	case m.To != n.cfg.ID:\n", "	case m.To != n.cfg.ID && m.Type != RequestVoteReply:\n"},
	}},
	{id: "79b", name: "a member counts pre-votes granted to another member", edits: []edit{
		{"raft/validate.go", "	case m.To != n.cfg.ID:\n", "	case m.To != n.cfg.ID && m.Type != RequestPreVoteReply:\n"},
	}},
}

// creditMutants hand an actor, or a watcher that stands still, more than it has room for.
var creditMutants = []mutant{
	{id: "79c", name: "entries are sent to the state machine without backpressure", edits: []edit{
		{"member/replica/core_apply.go", "	c.applyCredit -= bytes\n", ""},
	}},
	{id: "79d", name: "events are sent to a watcher without backpressure", edits: []edit{
		{"mvcc/deliver.go", "		if !w.inFragment && !h.charge(w, firstCost(parts[i:])) {\n", "		if !w.inFragment && !h.charge(w, firstCost(parts[i:])) && false {\n"},
	}},
	{id: "79e", name: "peer marks are queued repeatedly for a stalled log actor", edits: []edit{
		{"member/replica/lost_state.go", "	if c.marks.inFlight || urgentChanges", "	if urgentChanges"},
	}},
	{id: "79f", name: "reads that wait for a stalled state machine are not bounded", edits: []edit{
		{"member/replica/reads.go", " + int(c.reads.passedOn-c.reads.answered)", ""},
	}, tests: "./member/replica", run: "TestStalledStateMachine"},
}
