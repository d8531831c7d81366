// Package archive writes and reads the directory of a continuous backup. docs/archive.md is the manual, and
// docs/reference/archive-format.md specifies the files.
//
// An archive has base snapshots, and segments with the committed entries that follow them. The files that continue one
// cluster's log form a history. A span is a base and the unbroken run of segments after the base; each point in a span
// can be restored by replay through the production state machine.
//
//	format.go, blocks.go, segment.go   the files
//	follow.go, recorder.go, journal.go the follower: choosing a member, and storing its responses
//	stop.go                            fetching the last writes when the follower stops
//	base.go                            storing a base while entries arrive
//	retention.go                       checking the directory, and deleting old files
//	catalog.go, target.go              the spans, and the span that has a requested point
//	fold.go                            skipping the headers of old segments
//	branch.go                          copies with files from before and after a revert of the follower's disk
//	replay.go, restore.go, audit.go    replay, for a state or for a list of changes
//
// # Reasons
//
// The archive stores log entries rather than watch events, so a replay also reproduces leases, users and refusals. The
// follower is a client, not a Raft member, and polls (package feed). Each poll is a linearizable read. That read bounds
// the time of the next entries from below, and keeps a partitioned member from looking like an idle cluster.
//
// A base travels in the same responses as the entries, so it belongs to the same history and doesn't hold the entries
// up. Stamps detect forks, as they do between members. A slow reader of a base has the memory bound of any other
// backup.
//
// File numbers start from the clock, because a reverted disk can't show which names a copy already has. Readers never
// join the files that a revert has abandoned with the later files, because the cluster may have been reverted too.
package archive
