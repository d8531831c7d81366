package main

// Mistakes in how members deal with reverted and replaced disks.
var historyMutants = []mutant{
	{id: "120", name: "neither a leader's durable index nor a peer's commit index protects against a reverted disk", edits: []edit{
		{"raft/ext_rollback.go", "m.LeaderDurableIndex())", "0)"},
		{"raft/ext_peer_reports.go", "		w.highestCommit = r.Commit\n", ""},
	}, tests: "./sim", run: "TestRecoveryScenarios"},
	{id: "121", name: "a voter with a stale configuration refuses a candidate that has rejoined", edits: []edit{
		{"raft/ext_rollback.go", " && !n.mayBeRebound(m)", ""},
	}, tests: "./sim", run: "TestRecoveryScenarios"},
	{id: "122", name: "a member follows a leader that a peer's commit shows to be deposed", edits: []edit{
		{"raft/ext_peer_reports.go", "return term < w.highestCommit.Term", "return false"},
	}, tests: "./sim", run: "TestForkVerdicts"},
	{id: "123", name: "a rejoin deletes the old WAL", edits: []edit{
		{"member/recovery/set_aside.go", "err = fs.Rename(path.Join(from, name), path.Join(to, name))", "err = fs.Remove(path.Join(from, name))"},
	}},
}
