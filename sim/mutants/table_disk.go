package main

// diskMutants are mistakes about disks that are full or hang.
var diskMutants = []mutant{
	{id: "83a", name: "a leader keeps leadership regardless of its disk", edits: []edit{
		{"member/replica/hand_over.go", "	why := h.reason(c)\n", "	why := HandOverNone\n"},
	}},
	{id: "83b", name: "a leader whose disk hangs keeps leadership", edits: []edit{
		{"member/replica/hand_over.go", "	case h.late != 0 && ", "	case false && "},
	}, faults: "hung-sync"},
	{id: "83c", name: "a leader with a full disk transfers leadership before it knows which member has space", tests: "./member/replica", run: "TestNoQuorumWithRoom", edits: []edit{
		{"raft/ext_disk_space.go", "func (p *progress) replied() bool { return p.ackedRound > 0 }", "func (p *progress) replied() bool { return true }"},
	}},
	{id: "83d", name: "a vote waits behind entries that don't fit on the disk", tests: "./member/replica", run: "TestFullFollowerVotes", edits: []edit{
		{"member/replica/full_disk_vote.go", "	if !c.log.stuck {\n", "	if true {\n"},
	}},
	{id: "83e", name: "a write that waited for space overwrites the vote kept in the superblock", tests: "./wal", run: "TestPromiseOnAFullDisk", edits: []edit{
		{"wal/job.go", "	l.super = s\n", "	l.super, l.promised = s, raft.HardState{}\n"},
	}},
	{id: "83f", name: "the entries that wait for the leader's own disk are not bounded", tests: "./raft", run: "TestScripts", edits: []edit{
		{"raft/replicate.go", "max(n.leaderState.uncommittedBytes, n.writer.waitingBytes) >=", "n.leaderState.uncommittedBytes >="},
	}},
	{id: "83g", name: "members campaign while they wait for a disk", edits: []edit{
		{"raft/ext_slow_disk.go", "	return !n.voteDurable() || n.diskHealth.slow.waitTicks > 0 && n.diskHealth.slow.waitTerm == n.term\n", "	return false\n"},
	}},
	{id: "83h", name: "a vote that arrives after the candidate's timeout is dropped", tests: "./raft", run: "TestSlowDisksElect", edits: []edit{
		{"raft/ext_slow_disk.go", "	if b == nil {\n", "	if true {\n"},
	}},
	{id: "83i", name: "a leader transfers leadership to a member whose disk is equally slow", tests: "./member/replica", run: "TestEquallySlowDisksKeepTheLeader", edits: []edit{
		{"member/replica/hand_over.go", "+slowerBy*h.pace.ticks(c.now)", ""},
	}},
	{id: "83j", name: "entries that aren't applied stay in memory", tests: "./member/replica", run: "TestEntriesInMemoryAreBounded", edits: []edit{
		{"raft/memory.go", "shrink(min(n.log.commit, n.writer.persisted),", "shrink(0,"},
	}},
	{id: "83k", name: "a burst of commands enters the log all at once", tests: "./member/replica", run: "TestBurstWaitsForRoom", edits: []edit{
		{"member/replica/writes.go", "w.fitting(room)", "len(w.own), len(w.foreign)"},
	}},
}
