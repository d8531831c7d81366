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
package archive
