// Package peerhttp implements the HTTP/1.1 requests that members send to each other's peer URLs, in
// etcd's format where etcd has the same request. [Server] handles the requests, and [Client] sends
// them. They include:
//
//	GET /members          the cluster's members; used by a joining member, which has
//	                      no ID yet and can't open a peer connection
//	GET /members/hashkv   the hash of a member's data at a revision
//	GET /members/states   a member's state hashes at recent indexes
//	GET /members/memory   how much data a member's memory allows
//	GET /members/connections
//	                      a member's client connections; used by status and doctor
//	GET /members/detour   upgrades the connection to the gRPC API, for the writes of a
//	                      member that can't catch up without its disk
//	GET /version
//
// WAL repair (entries.go, snapshot.go) and rejoin (readmit.go) also use this package. A closed port demands a proof
// for the paths that disclose data (proof.go). Raft traffic
// uses package transport/tcp, which passes connections that start with an HTTP request to this
// package.
package peerhttp
