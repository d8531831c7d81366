// Package cluster has the checks of the lab "service". It runs a student's clients and state machines on a Raft of
// package consensus, in simulated time. A run is deterministic if the student's code is.
//
// The driver of sim/consensus can't serve here: that driver owns the clients and the state machine, and its faults aim
// at Raft. The faults of this package aim at the moments between a request's commit and its response.
//
// Requests, responses and snapshots are opaque, so any design passes that behaves as the handout says. Porcupine judges
// the results of the operations. Two machines outside the cluster judge determinism and snapshots: the first applies
// every entry, and the second is replaced again and again through Snapshot and Restore.
//
// A failure is not shrunk. A check's runs grow from small to large, and a failure lists only the steps of its operations.
//
//	stages.go, plan.go    the checks, and the settings of a run
//	job.go                the runs of one check
//	world.go, script.go   the event loop; the phases of a run
//	member.go, faults.go  Raft's host; crashes and partitions
//	client.go, network.go the clients' host; their messages
//	workload.go           the operations
//	machine.go, size.go   the checks of state machines
//	history.go            linearizability, and the operation that ran twice or never
//	steps.go, film.go     the trace; the explorer's data
//	remote.go             a solution in another language
package cluster
