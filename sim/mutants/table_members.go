package main

// joinerMutants are about members that are added and don't get on, and about many members.
var joinerMutants = []mutant{
	{id: "81a", name: "a joiner that lags keeps the next one waiting", edits: []edit{
		{"member/replica/reconfigure.go", "		if !errors.Is(err, raft.ErrLearnerNotCaughtUp) { // if it lags, try the next member\n", "		if err != nil {\n"},
	}, faults: "failed-joiner"},
	{id: "81b", name: "a joiner that was never started keeps the next one waiting", edits: []edit{
		{"member/replica/reconfigure.go", "!m.Joining || m.Incarnation == 0 || !p.RecentActive || !knowsBinding(&status, p.ID) {\n			continue\n", "!m.Joining {\n			continue\n		}\n		if m.Incarnation == 0 || !p.RecentActive || !knowsBinding(&status, p.ID) {\n			return\n"},
	}, faults: "failed-joiner"},
	{id: "81c", name: "a member table that exceeds the superblock is accepted", tests: "./member/replica", run: "TestLongURLsAreRefused", edits: []edit{
		{"member/replica/member_change.go", "	return !grows || wal.ConfigurationFits(longest)\n", "	return !grows || wal.ConfigurationFits(longest) || len(longest.Members) > 0\n"},
	}},
	{id: "81d", name: "only the first seven voters count", tests: "./raft", run: "TestQuorumMatchesModel", edits: []edit{
		{"raft/quorum.go", "side(m) {\n", "side(m) && len(v) < 7 {\n"},
	}},
}
