// Package expiry decides when a lease expires. A lease's ID, TTL, checkpoint and keys are replicated (package state),
// but its deadline is not: only the leader tracks deadlines, in its own ticks. When a deadline passes, the leader
// proposes the lease's revocation, which is called an expiry.
//
//	grants, renewals, ticks ─▶ Lessor ─expiries─▶ Revocations ─▶ log
//	                        (apply actor)         (core actor)
//
// For example, a lease with a TTL of 10 s is granted at second 0, and renewed at second 4. [Lessor.Expire] returns its ID
// from second 14 on, and again every two election timeouts until [Lessor.Changed] reports that the lease is gone.
//
// # A lease never expires early
//
// These rules hold even across leader changes:
//
//   - A renewal is confirmed by a quorum round that began after the request arrived, so a deposed
//     leader can't grant time that its successor won't honor ([Lessor.Leads]).
//   - A new leader restarts every lease with its full TTL (or checkpointed remainder) plus an election
//     timeout, as etcd does ([Lessor.Lead], checkpoint.go).
//   - An expiry carries the term in which it was decided, and is ignored in any other term (etcd
//     #15247).
//   - An expiry never follows a new grant of the same ID in the log ([Revocations]).
//   - After a stall, the leader processes queued renewals before it expires any lease (stalls.go).
//   - A renewal that waits on the leader defers its lease's expiry (renewals.go).
//   - Once an expiry is proposed, renewals report that the lease doesn't exist. Otherwise a
//     renewal could succeed just before the revocation is applied.
//
// A lease may expire late: many leases that are due together expire over several ticks (expire.go).
//
// The package is deterministic, and proposes nothing itself. The scripts in testdata show the rules over time.
package expiry
