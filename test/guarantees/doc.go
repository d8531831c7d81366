// Package guarantees tests, for every RPC, whether a quorum confirms the call's data and its caller's permission. The
// test needs no etcd, so it also finds a flaw that etcd shares.
//
// table_test.go has a row for each method that a member serves, and further rows where the request decides. make
// reference generates the list of stale answers in docs/guarantees.md from that table.
//
// # Method
//
// TestRows starts three real members, and makes each call as five users. A follower is cut off while the majority changes
// the data, and four of those users lose or gain their rights. The expected answers are not written down: they are the
// follower's answers before the change, and the majority's answers after the change.
//
//   - Lagging: the follower gets all calls, and is then reconnected. A call that needs no quorum must get the old answer
//     before the reconnection. Any other call must wait for the reconnection, and then get the new answer.
//   - Cut off: the leader gets all calls just after it has lost its peers. A call that needs no quorum must get an answer.
//     Any other call must get no answer within a request timeout.
//
// # Leniencies
//
//   - A renewal needs a quorum only for its data, and may accept or refuse a former user, because the test can't tell whether
//     the call arrived before the follower caught up.
//   - Calls are repeated, so most changes name a missing or an existing object, and fail once they are applied. A change
//     that has no such form is sent only where it must have no effect.
//   - Only a stream's first response counts. The torture test checks the later responses of watches.
//   - --strict-reconfig-check is off, no alarm is raised, and the disks are healthy. Refusals for those reasons rest on
//     the member's own state.
package guarantees
