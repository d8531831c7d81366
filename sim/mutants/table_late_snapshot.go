package main

// lateSnapshotMutants are about snapshots that arrive when the member's log is no longer
// as it was when they were ordered.
var lateSnapshotMutants = []mutant{
	{id: "80a", name: "a snapshot that ends below the log's start replaces the log", edits: []edit{
		{"raft/snapshot.go", "	case last <= n.log.commit:\n", "	case last <= n.log.commit && n.log.terms.contains(meta.Last):\n"},
	}, faults: "late-acks"},
	{id: "80b", name: "installing a snapshot discards later entries, although the log holds the snapshot's last entry", edits: []edit{
		{"raft/snapshot.go", "	case n.log.terms.contains(meta.Last):\n", "	case n.log.terms.contains(meta.Last) && last == n.log.last():\n"},
	}, tests: "./raft", run: "TestRaft_7_SnapshotOfAPrefix"},
	{id: "80c", name: "a log longer than a snapshot is kept, although it conflicts at the snapshot's last entry", edits: []edit{
		{"raft/snapshot.go", "	case n.log.terms.contains(meta.Last):\n", "	case last <= n.log.last():\n"},
	}, faults: "overtaken-leader"},
}
