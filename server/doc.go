// Package server runs one member of a cluster. To embed a member in a program, call [Start] with a
// [Config], whose fields correspond to etcd's flags, and later call Stop on the returned [Server].
//
// This package sequences startup and shutdown (server.go): it validates the settings, determines
// the member's identity, recovers the data, binds addresses, serves clients, and finally closes
// everything. It also has the operations on a stopped member's data: import, restore and recovery.
//
// # Files by subject
//
//   - Configuration: config.go. Package server/settings declares and validates the fields.
//   - Startup: server.go, start_checks.go, open.go, announce.go; before clients are served, publish.go and join.go.
//   - Shutdown: stop.go.
//   - Import and restore: import.go and restore.go, which share install.go and install_marker.go; rehearse.go (a dry
//     run), import_backlog.go (writes that etcd's database lacks), revision.go (where revisions continue).
//   - Recovery by an operator: find_data.go and check_data.go (inspect a stopped member), recover.go (continue after a
//     lost quorum), salvage.go (write the intact data to a file), clone.go (make a separate cluster from a copy).
//     Package member/recovery decides a member's automatic recovery, and rejoin.go reports the end of a rejoin.
//   - etcd's folder "member": member_folder.go, member_folder_advice.go.
//   - Warnings after a restart: newest_snapshot.go, overdue_compaction.go.
//
// # Internal packages
//
// The components are in server/internal. These packages start and run a member:
//
//	identity        the member and cluster IDs: from its data, a running cluster or flags
//	datadir         the folder "member": resets, and imports after etcdutl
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
//	optional        the driver's methods beyond api.Backend
//	budget          response memory, with a share for each client connection
//	password        password hashes, a few at a time
//	waitlimit       how long a lease renewal or a login may wait
//	detour          writes that a member with a hung disk passes to the leader
//	tlsconf         TLS configurations for listening and dialing
//	steering        which members the gateway and the gRPC proxy use
//
// These packages report to operators:
//
//	metrics         Prometheus metrics
//	logging         log formats and outputs
//	activity        each client's work, for "holdfast top"
//	certwatch       warnings about certificates
//	profiling       Go's profiles over HTTP
//
// These packages are small shared utilities:
//
//	bufferpool      buffers for gRPC messages
//	etcdhttp        HTTP responses that the client and peer ports share
//	machine         calls to the operating system, other than disk and network
//	stopwatch       durations from the monotonic clock
//
// The packages above leave the decisions about consensus, storage and automatic recovery to
// deterministic code in member/recovery, member/replica and the packages that they
// import, which include these internal packages:
//
//	admission       which waiting write goes next, and why a write waits
//	window          how much work admission keeps in flight
//	snapshotpolicy  when a snapshot is taken, and how the disk is divided
//	expiry          when a lease expires
//	statehash       the hash by which members compare their states
//	sorted          an ordered set with copy-on-write clones
//
// # Core and compatibility packages
//
// Three public subpackages form the core of the store:
//
//	member/replica   combines Raft, the WAL and the state machine into a member
//	member/state     the replicated state machine
//	server/api       etcd's gRPC services
//
// The other subpackages exist for compatibility with etcd, and are not needed to understand the
// request path: auth and token (users), gateway (JSON), interchange (etcd's database file),
// discovery, tracing, options (flags and files), and grpcproxy and tcpproxy (the binary's proxy
// modes). Package batch has the batching policies, and servertest starts clusters for tests.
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
