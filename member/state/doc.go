// Package state implements the replicated state machine: keys (package mvcc), leases, users and roles (package
// auth), alarms, the member table, and one deduplication window per member, which records the IDs of that member's
// recently applied requests.
//
// [State.Apply] is deterministic: its result depends only on the previous state and
// the entry, never on a clock, flag, quota, random number or map order. Members at
// the same applied index therefore have the same [State.Hash]. A different hash
// indicates a bug or corrupt data.
//
// # Guarantees
//
//  1. Entries are applied exactly once, in order and without gaps.
//  2. A command is atomic. A failed command changes nothing, except that its request
//     ID is consumed.
//  3. Every replica computes the same [Result] for a command, including errors.
//  4. A request with an ID is applied at most once, across retries, duplicated
//     messages, leader changes, restarts and snapshots.
//  5. A [View] is immutable and safe for concurrent use. A State loaded from a
//     snapshot behaves exactly like the original.
//
// # Example
//
// One entry contains three requests, received by members 1 and 2:
//
//	entry 8@3: [ 1/boot 4/seq 17  grant lease 7, 60 s
//	             1/boot 4/seq 18  put lock=me, lease 7
//	             2/boot 1/seq 5   put color=red          ]
//
//	apply     window of 1        window of 2   revision   leases
//	────────  ─────────────────  ────────────  ─────────  ──────────────────
//	before    high 16            high 4        41         –
//	grant     high 17            high 4        41         7: 60 s
//	put lock  high 18            high 4        42         7: 60 s {lock}
//	put color high 18            high 5        43         7: 60 s {lock}
//
// If the network duplicates member 1's message and the leader proposes sequence
// number 18 again, the window already contains 18. The command is skipped with
// [ErrDuplicate], which no client sees. If member 1 restarts, its boot counter
// becomes 5, and its sequence numbers start at a new point. Once a request of boot 5 is applied,
// delayed requests of boot 4 are skipped with [ErrAmbiguous].
//
// When lease 7 expires, the leader of term 3 proposes its revocation. Applying it
// deletes the key "lock", and any other keys of the lease, in one revision. A
// revocation for expiry is rejected with [ErrStaleTerm] if the command's term is not
// the entry's term, because each new leader restarts the lease's TTL.
//
// # Components
//
// Commands (command.go) are encoded once, on the request's goroutine (body.go,
// txn.go), and the same bytes go into the log. An entry is a batch of commands
// (batch.go). [CheckBody] validates a command before it is proposed, so every replica
// can apply every logged command; Apply treats anything else as corruption.
//
// A batch may carry the leader's time. Each revision then records that time and its author, who is the command's caller
// or the lease that expired ([mvcc.Attribution]). No result depends on the time.
//
// Leases (lease.go) hold the replicated fields: ID, TTL, checkpoint and keys. Only the leader tracks expiry
// (package member/internal/expiry); the leader learns of changes through Options.LeaseChanged.
//
// Alarms (alarm.go) are raised and disarmed through the log. NOSPACE rejects commands
// that may add data, and CORRUPT rejects writes to keys and leases. The quota is not
// replicated: each member checks it before proposing, and raises the alarm (package
// server/api).
//
// The member table (member.go) joins Raft's configuration with the names and client URLs that members publish.
// Removing a member deletes its deduplication window and its alarms; if the same ID is added again, it counts as a
// new member. Requests from unknown members are accepted until the first configuration entry, because the initial
// configuration is not in the log and a member that joins later does not know it.
//
// Users, roles and permissions (auth.go) are a table of package auth. Each command
// carries its caller, and permit.go authorizes it at apply time, because an earlier check
// can be stale. For example, a put with a lease needs WRITE on all keys of the lease, and
// the previous command may have attached another key. Package server/api runs the same
// check before proposing, to keep unauthorized commands out of the log.
//
// Views (view.go) are created on demand in O(1), by cloning copy-on-write trees; lists
// are replaced, never modified. An export (export.go) is a view plus a copy of the
// windows, and yields the records of a snapshot. A [Loader] (load.go) reads the
// records back and validates them, including the state hash.
//
// # Differences from etcd
//
// etcd does not deduplicate requests. Here members can forward and resend a request
// without applying it twice. A client's own retry is still a new request, as in etcd,
// because the client protocol has no request ID.
//
// etcd keeps leases in a lessor and a bucket separate from the keys. Here leases and
// keys are one state with one hash, so a lease that is missing from a snapshot is
// detected.
//
// # Limits
//
// A member can have at most [WindowSize] (65,536) requests in flight. Its deduplication window takes up to 8 KiB,
// in memory and in each snapshot.
//
// Transactions nest at most [TxnDepthMax] (1,024) deep. Nested transactions share the
// budget of --max-txn-ops, so with its default of 128 clients can reach depth 128.
//
// # Sources
//
// Raft §8 (client interaction) and thesis §6.3, whose client sessions and serial
// numbers the windows adapt; etcd's API guarantees; etcd #15247 (leases revoked by a
// deposed leader).
package state
