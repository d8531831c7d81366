// Package token issues and verifies authentication tokens. A client gets a token in exchange for
// its password and sends the token with each request. As in etcd there are two token types, and all
// members of a cluster must use the same type.
//
// # Simple tokens
//
// A simple token is a random string that is replicated through the Raft log. The member that
// verified the password generates the random part, 23 letters (131 bits), adds the date, and proposes a
// state.LoginRequest. The request's log index completes the token, and each member that applies the
// request keeps the token in memory. A token expires a fixed time after its last use. As in etcd,
// each member tracks that time separately, so a client that moves to another member may have to
// authenticate again. A member keeps at most SimpleMax tokens, and evicts the least recently used.
//
// A member that doesn't know a token may just be lagging, so server/api performs a linearizable
// read and checks the token again.
//
// # Restarts
//
// A member that restarts or joins applies old logins from the log. Live tokens must survive that
// replay, because jetcd's keep-alives never log in again, but expired tokens must not return. A
// member therefore stores a [Record] of its live tokens. A login that the record doesn't cover is
// judged by the date in its token. Only the replay uses the system clock, so clocks that disagree
// never affect a running member. Snapshots have no tokens, so a login that a snapshot covers is not
// replayed.
//
// # JWT
//
// A JSON Web Token (JWT) is signed by the member that verified the password, and any member can
// verify it; no member stores it. The token contains the user name and the current auth revision,
// so after the next change to users or roles it gives no access to keys, and clients authenticate again. Members that
// have only the public key verify tokens signed by another program.
//
// Verification always uses the configured algorithm, regardless of the token's header. A token with
// the algorithm "none", or a token signed with the public key as an HMAC secret, is rejected.
//
// # Invalidation
//
// A member's token records which password it was issued for and when auth was enabled.
// All of a user's tokens therefore become invalid when the password changes,
// when the user is deleted and recreated, and when auth is disabled and re-enabled. This holds on
// every member, including a member that learns of the change from a snapshot. A JWT also records the
// lineage, so it ends at a restore. A JWT of another signer needs only an existing user, and a revision
// that isn't older than that user's password.
//
// Sources: RFC 7519, RFC 8725 §3.1 (algorithm verification); etcd 3.7 auth/.
package token
