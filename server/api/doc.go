// Package api implements etcd's v3 gRPC services on top of the replicated state machine. etcd's
// protobufs, error texts and special cases are confined to this package; the packages below use
// only the types of mvcc and member/state.
//
// # The path of a put
//
//	client ── PutRequest ──▶ Service.Put                                     kv.go
//	    checkQuota        is there space for it?                             quota.go
//	    checkPut          key not empty, no value with ignore_value          check.go
//	    putFromPB         pb.PutRequest → mvcc.PutRequest                    from_pb.go
//	    propose           the steps that every command takes:                service.go
//	      checkAlarms       does a raised alarm forbid it?                   quota.go
//	      authorizeWrite    may its caller write this key?                   authorize.go
//	      Backend.Propose   …log, quorum, apply on this member…              backend.go
//	    putPB             mvcc.PutResult → pb.PutResponse                    to_pb.go
//	client ◀─ PutResponse ── header{cluster, member, revision, term}
//
// A range follows the same path, but proposes no command. It gets an immutable view of the state
// from Backend.View and reads the view on its own goroutine, so no actor waits for a read. A
// read-only transaction does the same; all other transactions go through the Raft log.
//
// Most requests take a fast path (fast_path.go): they pass these checks against the member's local
// state, and no goroutine waits for the cluster on their behalf. The methods above handle the
// remaining requests, and only those methods reject a request.
//
// # Guarantees
//
//   - Errors have etcd's codes and texts ([ToGRPC]), because clients compare strings. The only
//     exceptions are a few conditions for which etcd has no error. Package front makes the transient
//     errors of reads, logins and streams retryable, until a renewal or the Go client's login has waited
//     for the request timeout (package waitlimit).
//   - Every proposed command is well-formed, so every replica can apply every command in the log.
//   - A response header never has a revision older than the request's own change. A keep-alive's
//     header never has a revision newer than the renewal.
//   - A watch stream whose client stops reading holds memory only for its credit of responses.
//   - A write is rejected for lack of memory or for its deadline only before it is proposed
//     (responses.go).
//
// # Permissions
//
// While auth is enabled, a table (rules.go) defines who may call each method: any caller, any user,
// administrators, or "depends on the request". A method without a row is rejected. If access
// depends on the request, the method checks the caller's permissions (authorize.go), and the
// response is withheld if the method omitted that check. A token or a verified client certificate
// identifies the caller (caller.go, package token).
//
// A read is authorized against the view that it reads. A write of keys is authorized when it is applied;
// for any other change, a quorum confirms the caller first. A lagging member
// doesn't reject a request based on its stale state: it first performs a linearizable read. A watch
// is authorized when it is created and whenever users or permissions change, even between the
// commands of one entry.
//
// Every change other than a write of keys confirms its caller with a linearizable read; leases and MoveLeader do so
// only while auth is enabled. A lagging member could otherwise accept a removed user, and apply can't gain a check that
// members of the last release lack.
//
// # How a watch stream works
//
// Each stream has two goroutines. The receiver passes requests to the hub, which runs on the apply
// actor. Backpressure is credit-based: the hub queues responses while the stream has credit, and
// the sender returns the credit after it has encoded and sent them. Credit counts both responses
// and bytes, so a stream holds at most 128 responses or about 8 MiB in memory. Later events stay in
// the store's history, where the watcher has a cursor. Responses encode themselves
// ([WatchMessage]), so thousands of watchers of one key share one encoding of each event.
//
// # Locks and elections
//
// The Lock and Election services keep the keys of etcd's client recipe, so both can share a name. A waiter watches its
// own key and an older key, and succeeds on one linearizable view in which its key is the oldest. Retries with one
// lease share a key, and a clean-up must tell a key that another call needs from a key that would block the queue for
// nobody. A count of the calls would need a new command, and would leak when a member is killed. The calls instead
// rewrite the key, and the clean-up compares its mod revision (queue_contender.go). Time decides only whether a silent
// waiter keeps its place, never who holds the lock.
//
// A member that stops gracefully deletes the keys of its waiting calls, as etcd does. Keeping their places for a
// limited time would need a mark on each key, and a sweep by the other members. But the client recipe and older members
// succeed without claiming a key, so the sweep could delete a holder's key.
//
// # Files by subject
//
//   - The service: service.go, backend.go (the interface to a member), register.go, errors.go, version.go.
//   - Checks of every request: guard.go and intercept.go; client_limit.go. Package waitlimit limits retries.
//   - Permissions: rules.go, caller.go, authorize.go.
//   - Users and logins: auth.go, login.go. Package password computes the hashes.
//   - Keys: kv.go, fast_path.go (the fast path), range_stream.go, txn_predict.go; validation in check.go and
//     intervals.go.
//   - Watches: watch.go, watch_auth.go, watch_message.go.
//   - Leases: lease.go; keep-alive streams in keepalive.go, keepalive_auth.go, stranded.go and renewal_queue.go.
//   - Locks and elections: lock.go and election.go, on top of queue.go, queue_contender.go, queue_order.go,
//     queue_reader.go and queue_withdraw.go.
//   - Members: cluster.go, reconfigure.go.
//   - Maintenance: maintenance.go, snapshot.go, downgrade.go, lineage.go.
//   - Holdfast's own services: history.go (the times and authors of changes); follow.go (continuous backup);
//     diagnosis.go and usage.go ("holdfast top" and "holdfast du"); format.go ("holdfast format").
//   - Rejections because of the member's condition: conditions.go, quota.go, memory_full.go, stalled_disk.go,
//     data_dir_removed.go, drain.go. Package condition has the table of conditions and their errors.
//   - Memory for responses: responses.go, reservation.go, payload.go.
//   - Conversion and encoding: from_pb.go, to_pb.go; codec.go, decode.go, encode.go, list.go (large ranges), wire.go.
//
// # Differences from etcd
//
//   - Transactions nest at most state.TxnDepthMax deep. etcd limits only the number of operations,
//     which is the tighter limit unless --max-txn-ops was raised.
//   - A client-chosen watch ID of -1 is treated as 0: the server assigns an ID.
//   - The quota counts logical bytes, which are the same on all members, instead of a file size.
//     Defragment is a no-op and succeeds.
//   - A watch stream ends as Unavailable when its caller loses a watch's permission, when the caller's
//     password changes, or when auth is enabled (watch_auth.go). etcd checks only when a watch is created.
//   - Lock and Campaign calls with one lease protect their key from each other (queue_contender.go).
//   - Authenticating as a user without a password fails like any other failed login; etcd reveals
//     that the user has no password.
//   - Hash covers the key space, not a database file.
//
// Sources: etcd 3.7 api/etcdserverpb/rpc.proto, api/v3rpc/rpctypes/error.go,
// and the etcd documentation "etcd API guarantees".
package api
