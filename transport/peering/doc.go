// Package peering decides which connections a member uses, and which process it accepts as each
// peer. The package is deterministic: transport/tcp and the simulator drive the same [Table].
//
// # Paths
//
// Every member dials every peer, but one connection is enough, because frames travel in both
// directions. A member prefers the connection that it dialed, then the connection that the peer
// dialed. Without either, the member asks a common neighbor to relay a connection, and closes that
// connection when a direct one works again (path.go).
//
// # Confirming a process
//
// A copy of a member's disk has the member's identity. If peers accepted both the copy and the
// original, each could complete a quorum on its side of a partition. A member therefore reads
// frames from only one process per peer, and only after that process is confirmed as the peer. Two
// processes with the same member ID are called rivals. A process becomes confirmed, for as long as
// it runs, in one of three ways (standing.go):
//
//  1. A peer dials the member's address and reaches this process, at a URL where the data directory
//     is at home (home.go). After `member update`, the original may still run at the old URL.
//  2. Every other voter reports that it knows of no rival. The process then claims the member's
//     identity, and may send only raft.Announce. It is confirmed once every voter has received that
//     message. Each voter's raft.PeerMark then identifies this process, so Raft rejects the
//     original process if that returns later.
//  3. The operator confirms the process (Config.Vouched).
//
// Processes are assumed to be honest, so each process tracks its own state and reports that state
// to its peers. If two confirmed rivals connect to a peer, the peer keeps the first for as long as
// that process is connected.
//
// # Connections that aren't duplex
//
// A connection is duplex, meaning that both ends send every kind of frame on it, only if both
// Hellos have the Duplex flag. An acceptor clears that flag if it lists only https URLs for the
// dialer, but the connection lacks TLS ([Table.Welcome]). The dialer then sends requests, the acceptor
// only responds, and a member accepts only the process that it reaches by dialing.
package peering
