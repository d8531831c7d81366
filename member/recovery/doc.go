// Package recovery decides whether a member bootstraps a cluster, joins, repairs its WAL, rejoins
// with a new disk, continues alone or waits, and which peers the member may exchange messages with.
// The package is deterministic, and both the server and the simulator drive it.
//
// Every decision about a peer is based on one rule, [Relate] (history.go), which compares summaries of two
// disks. The package has three entry points:
//
//   - [Start] (start.go) is sequential code that runs before a Replica exists, and uses a [Host] for the clock
//     and the network. While Start waits for peers, it periodically rereads a damaged disk (reread.go).
//   - [Monitor] (monitor.go) is a state machine that runs alongside the Replica.
//   - [Replace] (replace.go) replaces a member's data on an operator's command.
//
// The comments use these terms:
//
//   - An incarnation is the random ID of a member's disk. A configuration binds each member to one incarnation.
//   - A lineage is a cluster history with a random ID. It begins at a bootstrap, restore or forced restart.
//   - A stamp is a random value in the first entry of a term. Different stamps prove that two logs have forked.
//   - A reverted (rolled-back) disk has been replaced by an older copy of itself.
//   - To rejoin is to return to the cluster with a new incarnation and an empty WAL. The cluster's side of a
//     rejoin is called readmission.
//   - To set data aside is to move it to a subdirectory, where it stays until an operator deletes it.
//
// No code in this package deletes a member's data. docs/reference/recovery-rules.md states the rules and
// their limits.
//
// # Reasons
//
//   - A member that rejoins sets its old data aside. The commit index on disk lags, so no position proves that the
//     cluster has all of that data. The member must also respond at its listed address, so that another machine with
//     the same settings can't take a running member's place.
//   - A snapshot's name proves nothing about its history, so every reader compares the snapshot's stamps with the WAL's
//     (package fork). A running member sets a snapshot aside as soon as its committed log contradicts that snapshot.
//   - --force-new-cluster keeps the survivor's whole log, because the lost majority may have acknowledged entries that
//     the survivor doesn't know to be committed. The new configuration gets its own term and lineage, and raises the
//     revision if it drops a voter.
//   - "holdfast recover" creates a new cluster ID and higher revisions from the most advanced disk
//     (member/replica/salvage.go). Empty members join that cluster. A member with data of the old cluster is refused
//     until an operator sets the data aside, because the data may be unique.
package recovery
