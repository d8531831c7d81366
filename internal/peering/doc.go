// Package peering decides which connections a member uses, and which process counts for each
// peer. The package is deterministic: transport/tcp and the simulator drive the same [Table].
//
// # Paths
//
// Every member dials every peer, but one connection is enough, because frames travel in both
// directions. A member prefers the connection that it dialed, then the connection that the peer
// dialed. Without either, the member asks a common neighbor to relay a connection, and closes that
// connection when a direct one works again (path.go).
//
// # Which process counts
//
// A copy of a member's disk has the member's identity. If the copy and the original both counted,
// each could complete a quorum on its side of a partition. So a member reads the frames of one
// process per peer, and only of a confirmed process. A process becomes confirmed, for as long as it
// runs, in one of three ways (standing.go):
//
//  1. A peer dials the member's address, and reaches this process.
//  2. Every other voter reports that it knows no rival. The process then claims the identity, and
//     may send only raft.Announce. It is confirmed once every voter has received that message. Each
//     voter's peer mark then names the process, so Raft disowns an original that returns later.
//  3. The operator vouches for the process.
//
// Processes are assumed to be honest, so each process tracks its own state and reports that state to
// its peers. If two confirmed processes meet a peer, the process at the member's address wins.
//
// # Older releases
//
// A connection is duplex only if both Hellos say so. Other connections follow the rules of those
// releases: the dialer sends, the acceptor only responds, and only the process that this member
// reaches by dialing counts.
package peering
