// Package member has no code. Its subpackages are one member of a cluster, as a deterministic state machine: events
// come in, and effects go out. They start no goroutine, read no clock, and do I/O only through the seams. Two drivers
// perform the effects: package server with sockets and real time, and package sim in virtual time.
//
// The packages, in the order of reading:
//
//	replica   combines Raft, the WAL, snapshots and the state machine into three actors
//	state     the replicated state machine: keys, leases, members and alarms
//	auth      users, roles and permissions; auth/authmodel is their reference model
//	recovery  decides whether a member bootstraps, joins, repairs, rejoins or waits
//	batching  runs a batching policy, and enforces the policy's deadline
//	feed      the messages of a continuous backup
//
// The directory internal has the parts that only those packages use:
//
//	admission       which waiting write goes next, and why a write waits
//	window          how much work admission keeps in flight
//	snapshotpolicy  when a snapshot is taken, and how the disk is divided
//	expiry          when a lease expires
//	fork            whether a snapshot and a WAL have the same history
//	asidedir        moves files that a member must keep but not use
//	statehash       the hash by which members compare their states
//	sorted          an ordered set with copy-on-write clones
//
// The files defaults.go of wal, snapshot and replica keep nondeterminism outside the simulated code. They give library
// users the operating system's file system and, in wal, random salts. The simulator always passes its own.
//
// These packages are parts of the holdfast binary, and are not meant for import by other programs.
package member
