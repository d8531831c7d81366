// Package grpcproxy implements `holdfast grpc-proxy start`, which reduces the load that many
// clients put on a Holdfast or etcd cluster. To clients the proxy looks like one member. To members
// it looks like one client, which sends fewer requests than its own clients do.
//
//	client ──┐                             ┌── watch of "a" ──────────▶ n1
//	client ──┼─▶ port ─▶ interceptor ─▶ ───┼── renewals, one stream ──▶ n2
//	client ──┘                             └── reads, writes, in turn ▶ n1 n2 n3
//
// # Keys
//
// KV requests pass through the following layers. Each layer implements [keys] and has its own file:
//
//	cached      serves serializable ranges from memory
//	namespaced  adds a prefix to the keys of requests, strips it from those of responses
//	ordered     keeps serializable reads from going back in time (optional)
//	members     sends each request to the next healthy member
//
// A cached response is at most ten seconds old, and never older than an acknowledged write to its
// keys through this proxy. To guarantee that, the cache compares revisions: a write at revision 7
// invalidates responses from before revision 7, including responses that are still in flight. A read
// that misses the cache can still reach a member that hasn't applied the write. Only with ordered
// reads is a response never older than any other response that the proxy has seen.
// Reads with a token are never served from the cache, because only the members know the caller's
// permissions.
//
// # Watches
//
// A client's watch is a [clientWatch]. Client watches with the same caller (token and
// require-leader setting) and the same key range are coalesced into a [sharedWatch], which is one
// watch on a member. A shared watch requests all events, with previous values and progress
// notifications; the proxy applies filters, previous values and fragmentation per client. All
// shared watches of a caller use one [watchUpstream], which is one stream to a member. If that
// member fails, the proxy reopens the stream on another member and resumes each shared watch where
// it stopped, so clients get each event exactly once.
//
// A client can join an existing shared watch if it would miss no event: its start revision must be
// one that the shared watch hasn't passed yet, or the newest revision. The newest revision is the
// maximum of a member's revision and the revisions that the proxy has seen, so a client that puts a
// key through the proxy and then joins a watch doesn't get its own put. For example, suppose a
// shared watch has passed revision 8 and the newest revision is 12. A client that starts at
// revision 9 joins. A client that asks only for new events also joins, and doesn't get revisions 9
// to 12. A client that starts at revision 5 gets a separate shared watch.
//
// Shared watches of the same keys merge when one overtakes another ([sharedWatch.absorb]). Watches
// that have caught up therefore merge at the next event or progress notification.
//
// If a client stops reading, its queue fills up. The proxy then detaches the client's watches from
// their shared watches, and reattaches each at its first missed event once the queue has drained. A
// slow client therefore delays no other client and uses bounded memory.
//
// A client may request the progress of its whole stream (WatchProgressRequest). The proxy forwards
// the request, and the member responds after all earlier events. The client gets its response once
// all its watches have reached the same revision ([progressRound]). A watch of a future revision
// delays neither the member's response ([watchUpstream.askProgress]) nor the client's.
//
// # Leases
//
// The keep-alives of one caller share a stream. While a keep-alive for a lease is in flight,
// further requests for that lease are coalesced into the next keep-alive. The proxy renews a lease
// only at a client's request, so the lease of a dead client expires at the same time as without a
// proxy. A client's stream ends with etcd's timeout if a keep-alive gets no response in time
// (renewalTimeout). A member checks the token of each client that joins ([renewalUpstream.checkToken]).
//
// # Unhealthy members
//
// The proxy checks each connected member ([readiness]), and package steering compares the results.
// New calls go to the members with the best rank ([healthPicker]). The calls of an evicted member
// end as if its connection had broken ([memberCall]): watches, keep-alives and ranges continue on
// another member. If the member is also hung or has no leader, a write fails with an unknown outcome.
// A check shares its connection with the calls, so the connection's meter ([metered]) tells a large
// transfer on a slow link from a hung member. Healthy members are checked only while the proxy has a
// gRPC client ([clientConn]) or a call of its own ([memberCalls]). Package clusterpin keeps the proxy
// from connecting to another cluster's member.
//
// # Other services
//
// Lock, Election and History also use the namespace. Auth, maintenance, membership and health requests are
// forwarded as raw bytes ([forwarder]). A namespace refuses most of them, and the revocation of
// other clients' leases ([namespacedLeases]). MemberList returns the proxies ([clusterServer]), which
// discover each other through keys ([resolver]).
//
// # Differences from etcd's proxy
//
//   - The cache is bounded by age (ten seconds) and bytes; etcd's proxy bounds only the number of
//     responses. Responses to requests with a token are not cached; etcd's proxy serves one user's
//     cached reads to all clients.
//   - Only callers with the same token share a watch. etcd's proxy shares a watch among all
//     callers, and checks only the first caller's permission, once.
//   - The proxy leaves a member that is connected but unhealthy; etcd's proxy keeps using it.
//   - The proxy doesn't renew leases on its own; etcd's proxy does for up to one TTL.
//   - A namespace confines its clients. In etcd's proxy, locks, elections, lease revocations,
//     snapshots and administration reach the whole cluster.
//   - RangeStream, WatchProgressRequest, client-chosen watch IDs, fragments and MemberPromote work.
//     In etcd's proxy they don't.
//   - A serializable read that would go back in time becomes a linearizable read; etcd's proxy
//     returns an error.
//   - MaxConcurrentStreams applies to gRPC; in etcd's proxy it applies only to HTTP.
//   - Locks, lease revocations and changes to users or permissions that pass through the proxy
//     invalidate the cache.
//   - LeasingPrefix is ignored.
//
// # Limitations
//
//   - Like etcd's proxy, this proxy doesn't serve JSON over HTTP (/v3/…); members do.
//   - Watches with different tokens or different ranges aren't coalesced, even if the ranges
//     overlap.
//   - Compactions and lease IDs concern the whole cluster, also with a namespace.
package grpcproxy
