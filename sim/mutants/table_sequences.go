package main

const sequenceTests = "./sim/operator"

// Protections that several of the rows below take out.
var (
	noFloor        = edit{"raft/ext_peer_reports.go", "		w.highestCommit = r.Commit\n", ""}
	noLeaderMarks  = edit{"raft/ext_rollback.go", "m.LeaderDurableIndex())", "0)"}
	noRelation     = edit{"member/recovery/history.go", "commonPast(own, peer), diverged(own, peer)", "true, false"}
	noConflictHalt = edit{"raft/ext_conflict.go", "if n.haltOnConflict(m) {", "if false {"}
	noLineageCheck = edit{"raft/ext_rollback.go", "if n.otherLineage(m) {", "if false {"}
	noFounders     = edit{"raft/election.go", " && !b.extNeedsMoreVotes(c)", ""}
	noFirstDisks   = edit{"raft/ext_lineage.go", "next, _, _ := n.withKnownIncarnations()", "next := n.config().Clone()"}
)

// sequenceMutants each take out the fix of a recovery fault. A named or a random sequence of operator actions must fail.
var sequenceMutants = []mutant{
	{id: "140a", name: "a disk of another lineage is treated as an older copy", edits: []edit{noRelation},
		tests: sequenceTests, run: "TestNamed/^twin$"},
	{id: "140b", name: "a disk of another lineage is treated as an older copy and deleted", edits: []edit{noRelation,
		{"member/recovery/set_aside.go", "return moveData(s.fs, dir, to) }", "return errors.Join(moveData(s.fs, dir, to), removeAll(s.fs, to)) }"},
	}, tests: sequenceTests, run: "TestNamed/^twin-unattended$"},
	{id: "141a", name: "a reverted leader is elected although a reachable member knows of later commits", edits: []edit{noFloor, noLeaderMarks},
		tests: sequenceTests, run: "TestNamed/^old-leader$"},
	{id: "141b", name: "a voter ignores what a third member knows to be committed", edits: []edit{noFloor},
		tests: sequenceTests, run: "TestNamed/^replaced-and-dialed$"},
	{id: "141c", name: "a member votes although a peer has committed its removal", edits: []edit{
		{"raft/extensions.go", "	return n.reportsForbid(m.LogEnd)\n", "	if n.identity.peerReports.excluded() {\n		return ReasonNone\n	}\n	return n.reportsForbid(m.LogEnd)\n"},
	}, tests: sequenceTests, run: "TestNamed/^removed-voter$"},
	{id: "141d", name: "a member takes part in elections although a peer has committed the replacement of its disk", edits: []edit{
		{"member/recovery/refusals.go", "(removed || replaced)", "(removed || false && replaced)"},
	}, tests: sequenceTests, run: "TestNamed/^replaced-and-refused$"},
	{id: "142a", name: "a member appends entries of a conflicting history", edits: []edit{noRelation, noConflictHalt},
		tests: sequenceTests, run: "TestNamed/^old-leader-long$"},
	{id: "142b", name: "a snapshot of a conflicting history replaces committed entries", edits: []edit{noRelation, noConflictHalt},
		tests: sequenceTests, run: "TestNamed/^old-leader-compacted$"},
	{id: "142c", name: "histories are compared by term and index, without stamps", edits: []edit{
		{"raft/election.go", "n.appendOwn(EntryNoop, n.extNoopData())", "n.appendOwn(EntryNoop, nil)"},
	}, tests: sequenceTests, run: "TestNamed/^old-leader-same-term$"},
	{id: "142d", name: "a conflict raises no alarm", edits: []edit{
		{"member/recovery/monitor.go", "&state.AlarmRequest{Activate: true,", "&state.AlarmRequest{Activate: false,"},
	}, tests: sequenceTests, run: "TestNamed/^old-leader-long$"},
	{id: "142e", name: "state hashes of a conflicting history outvote a member", edits: []edit{
		{"member/recovery/check_peer.go", "return slices.ContainsFunc(m.accepted, proven)", "return true || slices.ContainsFunc(m.accepted, proven)"},
	}, tests: sequenceTests, run: "TestNamed/^old-leader-same-term$"},
	{id: "143", name: "a member that was away refuses its vote to a member that has rejoined", edits: []edit{
		{"raft/ext_rollback.go", " && !n.mayBeRebound(m):", ":"},
	}, tests: sequenceTests, run: "TestNamed/^wedge$"},
	{id: "144", name: "a wiped founder and a founder that starts late fork the cluster", edits: []edit{noFounders, noFirstDisks},
		tests: sequenceTests, run: "TestNamed/^late-founder$"},
	{id: "145", name: "an emptied initial member serves alongside the cluster that lists it", edits: []edit{
		{"member/recovery/monitor.go", "r != Same && s.soleVoter() || ", ""},
	}, tests: sequenceTests, run: "TestNamed/^founder-emptied-alone$"},
	{id: "146a", name: "a leftover --force-new-cluster forces again", edits: []edit{
		{"member/recovery/start.go", "set.Force && !s.leftoverForce", "set.Force"},
	}, tests: sequenceTests, run: "TestNamed/^force-flag-left$"},
	{id: "146b", name: "--force-new-cluster acts while the other members have a quorum", edits: []edit{
		{"member/recovery/force.go", "len(urls) > 0 {", "len(urls) < 0 {"},
	}, tests: sequenceTests, run: "TestNamed/^force-refused$"},
	{id: "146c", name: "a forced member keeps its links with the cluster that it has left", edits: []edit{noRelation, noConflictHalt, noLineageCheck},
		tests: sequenceTests, run: "TestNamed/^forced-member-diverges$"},
	{id: "146d", name: "a refused --force-new-cluster acts at a later start", edits: []edit{
		{"member/recovery/force.go", "if s.repeatsRefusal() && ", "if false && "},
	}, tests: sequenceTests, run: "TestNamed/^force-refused-again$"},
	{id: "146e", name: "a forced start that drops a voter repeats revisions", edits: []edit{
		{"member/replica/force_new_cluster.go", "if dropsVoter || ", "if false && dropsVoter || "},
	}, tests: "./member/recovery", run: "TestInterruptedForceRaisesRevisionOnce"},
	{id: "147", name: "a member is ready before it votes", edits: []edit{
		{"raft/ext_lineage.go", " && m.Voter && (m.OldVoter || !c.Joint())", ""},
	}, tests: sequenceTests, run: "TestNamed/^rolling$"},
	{id: "148a", name: "a damaged snapshot is replaced only with a quorum", edits: []edit{
		{"member/replica/rebuild.go", " || errors.Is(err, errNoSnapshot) }", " || false && errors.Is(err, errNoSnapshot) }"},
	}, tests: sequenceTests, run: "TestNamed/^snapshots$"},
	{id: "148b", name: "a member waits forever for the repair of an entry that was never committed", edits: []edit{
		{"member/recovery/repair.go", "r.log.Overrule(committed)", "r.log.Overrule(nil)"},
	}, tests: sequenceTests, run: "TestNamed/^uncommitted$"},
	{id: "149a", name: "a peer of another history sets the vote floor", edits: []edit{
		{"member/recovery/check_peer.go", "listed && own.newcomer()", "listed"},
	}, tests: "./member/recovery", run: "TestReportedCommitNeedsProofOfOneHistory"},
	{id: "149b", name: "empty disks bootstrap a cluster alongside a restored member", edits: []edit{noFounders},
		tests: sequenceTests, run: "TestNamed/^restored-alone$"},
	{id: "149c", name: "a sole voter ignores a quorum that lists it as a voter that has never served", edits: []edit{
		{"member/recovery/roster.go", "m.ID != id && !started(m)", "!started(m)"},
	}, tests: "./member/recovery", run: "TestQuorumStopsOnlyTheSoleVoterThatItLists"},
	{id: "149e", name: "a member refuses votes because of a history that it heard of but never joined", edits: []edit{
		{"raft/ext_peer_reports.go", " || w.provisional && n.joined()", ""},
	}, tests: sequenceTests, run: "TestNamed/^reported-before-lineage$"},
	{id: "149f", name: "an empty member ignores its leader because of a report from a peer that has since been wiped", edits: []edit{
		{"raft/ext_peer_reports.go", "if n.founding() {", "if false {"},
	}, tests: sequenceTests, run: "TestNamed/^reporter-wiped$"},
	{id: "165", name: "a member on a reverted disk repeats its request IDs", edits: []edit{
		{"member/replica/request_ids.go", "return nonce >> 9", "return 0"},
		{"member/replica/request_ids.go", "return latest, later && ", "return latest, false && later && "},
	}, tests: "./sim", run: "Scenarios/old-disk-request-ids"},
	{id: "166", name: "a snapshot of an abandoned history counts as a snapshot of the WAL's history", edits: []edit{
		{"member/internal/fork/fork.go", "if l.contradicts(meta) || l.otherLineage(meta) || l.BaseHasOtherLineage(meta) || l.baseContradicts(dir, meta) {", "if false {"},
		{"member/replica/abandoned_snapshots.go", "if len(c.unconfirmed) == 0 {", "if true {"},
	}, tests: sequenceTests, run: "TestRandomReverts"},
}
