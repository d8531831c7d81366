package main

// lateSnapshotMutants are about snapshots that arrive when the member's log is no longer
// as it was when they were ordered.
var lateSnapshotMutants = []mutant{
	{id: "80a", name: "a snapshot that ends below the log's start replaces the log", edits: []edit{
		{"raft/snapshot.go", "	case last <= n.log.commit:\n", "	case last <= n.log.commit && n.log.terms.holds(meta.Last):\n"},
	}, faults: "late-acks"},
	{id: "80b", name: "a snapshot takes the entries behind its end with it, though the log has that end", edits: []edit{
		{"raft/snapshot.go", "	case n.log.terms.holds(meta.Last):\n", "	case n.log.terms.holds(meta.Last) && last == n.log.last():\n"},
	}, tests: "./raft", run: "TestRaft_7_SnapshotOfAPrefix"},
	{id: "80c", name: "a log that is longer than a snapshot is kept, though it has another entry at the snapshot's end", edits: []edit{
		{"raft/snapshot.go", "	case n.log.terms.holds(meta.Last):\n", "	case last <= n.log.last():\n"},
	}, faults: "overtaken-leader"},
}
