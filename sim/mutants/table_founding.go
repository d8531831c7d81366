package main

// foundingMutants each break one of the rules for disks in docs/lab/safety.md.
var foundingMutants = []mutant{
	{id: "167a", name: "a majority of the founders founds a cluster", edits: []edit{noFounders}},
	{id: "167b", name: "the first leader accepts writes before the lineage is committed", edits: []edit{
		{"raft/ext_lineage.go", "return n.cfg.Lineages && (lineage.ID == 0 ||", "return false && (lineage.ID == 0 ||"},
	}},
	{id: "167c", name: "the first entry names no disk", edits: []edit{noFirstDisks}},
	{id: "167d", name: "the lineage follows the first leader's no-op", edits: []edit{
		{"raft/election.go", "	n.extBecameLeader()\n", ""},
	}},
	{id: "167e", name: "a sole founder doesn't listen for peers that expect it", edits: []edit{
		{"member/recovery/bootstrap.go", "&& s.set.MayHavePeers {", "&& false {"},
	}, tests: sequenceTests, run: "TestNamed/^founder-emptied-without-quorum$"},
	{id: "167f", name: "a founder without entries loses its disk at each restart", edits: []edit{
		{"member/recovery/founding.go", "if !holdsNothing(fs, dir, logDir, cluster) {", "if false {"},
	}, tests: "./member/recovery", run: "TestWaitingFounderKeepsItsDisk"},
	{id: "167g", name: "another list of founders deletes a WAL with entries", edits: []edit{
		{"member/recovery/founding.go", "return last.Index == 0 && ", "return (true || last.Index == 0) && "},
		{"member/recovery/founding.go", " && found.Last == 0", ""},
	}, tests: "./member/recovery", run: "TestDiskWithAnEntryIgnoresAnotherList"},
	{id: "168a", name: "a URL becomes a disk's home although no peer has dialed it", edits: []edit{
		{"transport/peering/home.go", "if t.home.Includes(u) && !t.home.Reserved {", "if true {"},
	}, tests: "./transport/peering", run: "TestOnlyDialedURLBecomesHome"},
	{id: "168b", name: "a disk that no peer has dialed is at home at every URL", edits: []edit{
		{"transport/peering/home.go", "if len(urls) == 0 {", "if false {"},
	}, tests: "./transport/peering", run: "TestOnlyDialedURLBecomesHome"},
	{id: "169a", name: "a member starts although its own files disagree", edits: []edit{
		{"member/recovery/files.go", `len(starts) > 0); d.Reason == "" {`, `len(starts) > 0); true {`},
	}, tests: "./member/recovery", run: "TestMemberWithDisagreeingFilesRejoins"},
	{id: "169b", name: "a segment that breaks the checksum chain continues the WAL", edits: []edit{
		{"wal/replay.go", "sb.intact && r.breaksChain(seg) {", "false {"},
	}, tests: sequenceTests, run: "TestNamed/^copy-over-fork$"},
}
