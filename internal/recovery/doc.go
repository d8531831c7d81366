// Package recovery decides whether a member bootstraps a cluster, joins, repairs its WAL, rejoins
// with a new disk, continues alone or waits, and which peers the member may exchange messages with.
// The package is deterministic, and both the server and the simulator drive it.
//
// Every decision about a peer is based on one rule, Relate (history.go), which compares summaries
// of two disks. Start (start.go) runs before a Replica exists, as sequential code over a Host.
// While it waits, it reads the disk again (reread.go), and continues a cluster whose disks were
// reverted (resume.go).
// Monitor (monitor.go) is a state machine that runs alongside the Replica. Replace (replace.go)
// executes the operator's commands.
//
// No code in this package deletes a member's data. docs/recovery.md states the rules and
// their limits.
package recovery
