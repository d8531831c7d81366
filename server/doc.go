// Package server runs one member of a cluster. To embed a member in a program, call [Start] with a
// [Config], whose fields correspond to etcd's flags, and later call Stop on the returned [Server].
//
// This package sequences startup and shutdown (server.go): it validates the settings, determines
// the member's identity, recovers the data, binds addresses, serves clients, and finally closes
// everything. Package server/offline has the operations on a stopped member's data.
//
// # Files by subject
//
//   - Configuration: config.go. Package server/settings declares and validates the fields.
//   - Startup: server.go, open.go, announce.go; before clients are served, publish.go and join.go.
//   - Shutdown: stop.go.
//   - Reports after a restart: newest_snapshot.go, overdue_compaction.go, rejoin.go.
//
// # Internal packages
//
// The components are in server/internal. These packages start and run a member:
//
//	identity        the member and cluster IDs: from its data, a running cluster or flags
//	discovery       the members of a new cluster, from another cluster
//	driver          the goroutines that drive a Replica, and its peer connections
//	condition       why a member is unready, refuses a request or ends a stream
//	peerhttp        requests between members over HTTP
//	upkeep          background maintenance: compaction, alarms, corruption checks
//	memguard        how far the store may grow before memory runs out
//
// These packages serve clients:
//
//	front           sockets and protocols for clients
//	rpc             gRPC over HTTP/2
//	gateway         JSON over HTTP
//	token           the tokens of logins
//	budget          response memory, with a share for each client connection
//	password        password hashes, a few at a time
//	waitlimit       how long a lease renewal, a login or a query may wait
//	detour          writes that a member with a hung disk passes to the leader
//	origin          which web pages may send requests
//	tlsconf         TLS configurations for listening and dialing
//
// These packages report to operators:
//
//	metrics         Prometheus metrics
//	logging         log formats and outputs
//	activity        each client's work, for "holdfast top"
//	certwatch       warnings about certificates
//	tracing         OpenTelemetry spans
//	profiling       Go's profiles over HTTP
//
// These packages are small shared utilities:
//
//	bufferpool      buffers for gRPC messages
//	etcdhttp        HTTP responses that the client and peer ports share
//	machine         calls to the operating system, other than disk and network
//	stopwatch       durations from the monotonic clock
//
// The packages above leave the decisions about consensus, storage and automatic recovery to the
// deterministic code in the directory member, which the simulator runs too.
//
// # Public subpackages
//
// Only server/api, which implements etcd's gRPC services, is on the path of a request. The others are
// settings and options (the configuration, and its flags and files), offline (import, restore and
// recovery), proxy (the binary's proxy modes), batch (batching policies) and servertest (clusters for tests).
//
// # Startup
//
// Start validates the configuration, binds all addresses and recovers the data directory, and
// returns an error if any of these steps fails. The member serves clients only after it has
// published its name and client URLs through the Raft log and has applied that entry. This proves
// that a quorum exists and that the member has applied everything acknowledged before it started,
// so even a serializable read never returns older data than before a restart. Until then, health
// probes report what the member is waiting for, and other requests block. The member then logs
// "ready to serve client requests".
//
// A member that is added as a voter, or that rejoins, is a learner until the leader promotes it. A new voter of etcd
// counts at once, and scripts stop the next member as soon as the new member responds. A joining member therefore
// delays its client service until its promotion is committed (join.go). The delay ends ten election timeouts after the
// member has caught up, because a member that is never promoted can still serve. Only the start is delayed: a member
// that serves never pauses.
//
// # Shutdown
//
// Stop closes the client listeners, sends GOAWAY and transfers leadership to the most up-to-date
// voter. Watch and keep-alive streams are closed with Unavailable, and clients resume them on
// another member. The member keeps replicating until it has responded to all accepted requests, and
// then closes the WAL cleanly. A stalled client delays Stop by at most the request timeout, and a
// lost quorum by three election timeouts after the member has detected the loss.
//
// A disk failure stops the member immediately, because the contents of a file are unknown after a
// failed write or sync; see package wal.
package server
