// Package recovery decides whether a member founds a cluster, joins, repairs its WAL, rejoins
// with a new disk, continues alone or waits, and which peers it may exchange messages with.
// The package is deterministic, and both the server and the simulator drive it.
//
// Every decision about a peer rests on one rule, Relate (history.go), which compares summaries
// of two disks. Start (start.go) runs before a Replica exists, as sequential code over a Host.
// Monitor (monitor.go) is a state machine beside the running Replica. Replace (replace.go)
// carries out the operator's commands.
//
// No code in this package deletes a member's data. docs/recovery.md states the rules and
// their limits.
package recovery
