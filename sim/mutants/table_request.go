package main

// shortcutMutants break the shortcuts of elections, reads and leases.
var shortcutMutants = []mutant{
	{id: "100a", name: "a vote is granted during succession without the log check", tests: "./raft", run: "TestSuccession", edits: []edit{
		{"raft/ext_succession.go", "		n.onRequestVote(&early)", "		early.LogEnd = n.log.end()\n		n.onRequestVote(&early)"},
	}},
	{id: "100b", name: "a pre-vote is granted during succession without the log check", tests: "./raft", run: "TestSuccession", edits: []edit{
		{"raft/ext_succession.go", "		if n.judgePreVote(&early) ==", "		if early.LogEnd = n.log.end(); n.judgePreVote(&early) =="},
	}},
	{id: "100c", name: "a vote during succession is sent before it is durable", tests: "./raft", run: "TestSuccession", edits: []edit{
		{"raft/ext_succession.go", "n.vote != 0 {\n", "n.vote != 0 {\n			n.send(Message{Type: RequestVoteReply, To: n.vote})\n"},
	}},
	{id: "100d", name: "a vote during succession is not recorded", tests: "./raft", run: "TestSuccession", edits: []edit{
		{"raft/ext_succession.go", "n.vote != 0 {\n", "n.vote != 0 {\n			n.vote = 0\n"},
	}},
	{id: "100e", name: "the exit of any peer ends the leader's lease", tests: "./raft", run: "TestSuccession", edits: []edit{
		{"raft/ext_succession.go", "id == 0 || id != n.leader ||", "id == 0 ||"},
	}},
	{id: "101a", name: "a follower's read is confirmed before the leader has committed in its term", tests: "./raft", run: "TestReadShortcut", edits: []edit{
		{"raft/read.go", "if n.log.commit >= l.noop && n.config().quorum(asks) {", "if n.config().quorum(asks) {"},
	}},
	{id: "101b", name: "a learner's ReadIndex request counts toward the quorum", tests: "./raft", run: "TestReadShortcut", edits: []edit{
		{"raft/read.go", "n.config().quorum(asks) {", "(n.config().quorum(asks) || l.find(m.From) != nil && !l.find(m.From).voter) {"},
	}},
	{id: "101c", name: "a read round counts the members that were asked, not those that responded", edits: []edit{
		{"raft/read.go", "p != nil && p.ackedRound >= ", "p != nil && p.sentRound >= "},
	}, faults: "paused-leader"},
	{id: "101d", name: "a member with a full disk acknowledges entries once its vote is durable", tests: "./raft", run: "TestPromisedReleasesNoAcknowledgement", edits: []edit{
		{"raft/ext_full_disk_vote.go", "if m.acknowledgesEntries() {", "if false {"},
	}},
	{id: "101e", name: "a forwarded renewal of another term confirms the leader", tests: "./raft", run: "TestConfirmedBy", edits: []edit{
		{"raft/ext_confirmation.go", " || c.Term != n.term", ""},
	}},
	{id: "101f", name: "a forwarded renewal confirms the leader without a quorum", tests: "./raft", run: "TestConfirmedBy", edits: []edit{
		{"raft/ext_confirmation.go", "n.config().quorum(pair)", "pair(peer)"},
	}},
	{id: "101g", name: "a forwarded renewal confirms a term that is not durable", tests: "./raft", run: "TestConfirmationNeeds", edits: []edit{
		{"raft/ext_confirmation.go", " || !n.voteDurable()", ""},
	}},
}

// requestMutants break the path between a client and the replica, and between two replicas.
// The simulator doesn't run that code.
var requestMutants = []mutant{
	{id: "102a", name: "a direct read-only Txn is served without a quorum", tests: "./server/api", run: "TestReadsNeedQuorum", edits: []edit{
		{"server/api/fast_path.go", "look(!reads.serializable)", "look(false)"},
	}},
	{id: "102b", name: "a read-only Txn is served without a quorum", tests: "./server/api", run: "TestReadsNeedQuorum", edits: []edit{
		{"server/api/kv.go", "s.viewAt(ctx, reads.serializable,", "s.viewAt(ctx, true,"},
	}},
	{id: "102c", name: "a direct Range is served without a quorum", tests: "./server/api", run: "TestReadsNeedQuorum", edits: []edit{
		{"server/api/fast_path.go", "look(!r.Serializable)", "look(false)"},
	}},
	{id: "102d", name: "the last read of a Txn decides whether all are serializable", tests: "./server/api", run: "TestReadsNeedQuorum", edits: []edit{
		{"server/api/kv.go", "reads.serializable && read.Serializable", "read.Serializable"},
	}},
	{id: "102e", name: "a member serves direct linearizable reads from its own state", tests: e2ePackage, run: "TestDeposedLeaderServesNoStaleRead", edits: []edit{
		{"server/internal/driver/submit.go", "	if linearizable {\n", "	if false {\n"},
	}},
	{id: "102f", name: "a member serves other linearizable reads from its own state", tests: e2ePackage, run: "TestDeposedLeaderServesNoStaleRead", edits: []edit{
		{"server/internal/driver/services.go", "	if linearizable {\n", "	if false {\n"},
	}},
	{id: "102g", name: "a deposed leader's process serves reads without a quorum round", tests: e2ePackage, run: "TestDeposedLeaderServesNoStaleRead", edits: []edit{
		{"raft/read.go", "if f.number == 0 || !n.config().quorum(n.confirmedRound) {", "if f.number == 0 {"},
	}},
	{id: "103a", name: "a direct Range is not checked for permission", tests: "./server/api", run: "TestDirectRequestsNeedPermission", edits: []edit{
		{"server/api/fast_path.go", "return v.PermitRange(c, r.Key, r.RangeEnd)", "return nil"},
	}},
	{id: "103b", name: "a direct count is checked for permission on its first key only", tests: "./server/api", run: "TestDirectRequestsNeedPermission", edits: []edit{
		{"server/api/fast_path.go", "v.PermitRange(c, r.Key, r.RangeEnd)", "v.PermitRange(c, r.Key, nil)"},
	}},
	{id: "103c", name: "a direct read-only Txn is not checked for permission", tests: "./server/api", run: "TestDirectRequestsNeedPermission", edits: []edit{
		{"server/api/fast_path.go", "return v.Permit(c, txn)", "return nil"},
	}},
	{id: "103d", name: "a direct write ignores the quota", tests: "./server/api", run: "TestDirectWritesRespectQuota", edits: []edit{
		{"server/api/fast_path.go", "s.overQuota(head.Bytes+cost)", "false"},
	}},
	{id: "104a", name: "a direct keep-alive is not checked for permission", tests: "./server/api", run: "TestDirectRequestsNeedPermission", edits: []edit{
		{"server/api/keepalive.go", "if !s.backend.Auth().Enabled() && ", "if "},
	}},
	{id: "104b", name: "a failed direct keep-alive is reported as an expired lease", tests: "./server/api", run: "TestDirectRenewals", edits: []edit{
		{"server/api/renewal_queue.go", " && q.renewals[n].err == nil", ""},
	}},
	{id: "104c", name: "a keep-alive is confirmed before a checkpoint of its lease is reset", tests: "./server", run: "TestLeaseCheckpoints", edits: []edit{
		{"server/internal/driver/services.go", "	if reply.GrantedTTL == 0 {\n", "	if false {\n"},
	}},
	{id: "105a", name: "a dialler accepts any Hello of the member that it dialled", tests: "./transport/tcp", run: "TestDiallerChecksHelloToo", edits: []edit{
		{"transport/tcp/handshake.go", "refusal != nil {\n\t\treturn peer, fmt.Errorf(", "false {\n\t\treturn peer, fmt.Errorf("},
	}},
}
