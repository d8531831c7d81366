// Package tcp carries the frames of package transport between members, over TCP or
// Unix sockets, with optional TLS.
//
// # Connections
//
// Each member dials each peer. A's requests to B use the connection that A dialed, and B's
// responses return on the same connection:
//
//	     put → queue → writer ──── frames, pings ────▶ reader → OnFrame
//	A                                                              B
//	     OnFrame ← reader ◀────── responses, pings ─── writer ← queue ← put
//
// TCP can then piggyback its acknowledgements on the responses, which saves a packet
// per frame. Simultaneous dials need no tie-break, and the dialer of a closed
// connection can probe the peer by redialing.
//
// If only one of the two connections works, it carries all frames. If neither works, the members connect
// through a third member (relay.go). Package transport/peering makes these decisions. It also decides which
// process is confirmed, that is, accepted as a member, because a second process may run on a copy of the
// member's disk. This package carries out the decisions (table.go). All connections with one peer together are
// called a link.
//
// Each connection has one writer goroutine, which writes all queued frames at once, so
// batches grow with load and no frame waits for a timer. [Transport.Send] only
// enqueues. [Transport.SendNow] writes a small frame directly to the socket if the
// queue is empty, which avoids waking the writer under low load. Neither call blocks.
//
// The queue is bounded in frames and bytes. When it is full, the new frame is
// dropped and counted, and OnUnreachable is called once. A response uses the other
// connection if its own is unavailable or full. Frames for a disconnected peer are
// dropped immediately: Raft retransmits what it needs, and stale frames would only
// delay it.
//
// # Connection lifecycle
//
//  1. The member dials the peer's URLs in turn, with TLS for https and unixs.
//  2. Both sides exchange a Hello within HandshakeTimeout. The cluster ID, member
//     ID and protocol version must be acceptable, and Config.Vet can check the
//     incarnation, boot counter and last durable entry. Otherwise a Refusal gives
//     the reason. With Config.Keys, both sides first prove their keys.
//  3. Each side reads frames only from the other member's confirmed process. Any other process may be running
//     on a copy of the member's disk, and gets a Refusal if the member responds at its address.
//  4. The dialer sends a ping every PingInterval, which the acceptor echoes. Either side closes a connection
//     that is silent for ReadTimeout, so both detect a half-open connection.
//  5. A frame that fails its CRC, or that OnFrame rejects, closes the connection.
//  6. After a disconnect the member redials once immediately, then with exponential backoff and jitter. A Hello
//     from the peer cuts the backoff short.
//
// # Crash detection
//
// When a process is killed, its kernel closes its connections and refuses the redial
// of step 6. The transport then calls OnPeerClosed, and followers can elect a new
// leader without waiting for the election timeout (raft's Node.PeerClosed). A
// network partition or power loss gives no such signal, so only the leader's silence shows it.
//
// The kernel frees a process's memory before it closes the sockets, which can take a
// second for a heap of several gigabytes. Each link therefore has an idle companion
// connection, which the peer holds so that it closes early (package earlyclose,
// Linux only). If that connection closes and a ping on the link gets no response,
// the transport also calls OnPeerClosed (companion.go). A false positive is rare and costs
// one election.
//
// # Relays
//
// A relay copies bytes between two new TCP connections. TLS and the handshake run from end to end, Raft doesn't know of
// the relay, and the relay's own heartbeats share no queue with relayed data. If a relay forwarded single frames, it
// would see plaintext and vouch for the sender's identity, and every kind of message would need its own routing. A
// member finds a relay by asking each neighbor in turn, so a healthy cluster exchanges no routing information.
//
// # Address changes
//
// A member's URL is updated in the configuration before the member restarts at the
// new address. The link keeps using, and redialing, the old URL while it probes the
// new one, and switches when the member responds there (address_change.go).
//
// A member that was down during a membership change knows only old addresses. A Hello therefore carries the
// sender's URLs and the index of its newest configuration. The receiver also dials those URLs if a newer
// configuration lists them, or if the sender is the process that the receiver already accepts as that member.
//
// A peer of the same cluster that is not in the address book gets responses on its own connection.
// Config.Vet decides whether a peer may connect, and Raft decides
// whether to accept its messages. [Transport.Review] reruns Vet on connected peers: once a removal is applied,
// the removed member is disconnected, and learns the reason when it redials.
//
// # Snapshots
//
// A snapshot is sent on a separate connection, so that heartbeats do not queue
// behind it. The receiver chooses the starting offset, so an interrupted transfer
// resumes where it stopped. snapshot_wire.go specifies the format. A receiver that
// can't be dialed opens that connection at the sender's request (callback.go).
//
// A dead stream rarely has to wait for SnapshotTimeout. The receiver closes the stream when a later leader offers a
// snapshot, and the sender closes a silent stream once its frames have moved to another connection.
//
// # Limitations
//
//   - Snapshot transfers are not rate-limited; they take their TCP share of the
//     bandwidth.
//   - Heartbeats share a link with entries, so a large entry delays the heartbeat
//     behind it (head-of-line blocking). The request size limit bounds the delay.
//   - With http URLs, connections are not encrypted. Unless Config.Keys has closed the port, any
//     program that can reach the peer port can take part, and so read and change all data, as with etcd.
//
// # Sources
//
// etcd's rafthttp, for the conventions of peer URLs; Raft §5.5, on lost messages and
// retries; Ongaro's thesis, §10.2, on pipelining over an ordered connection.
package tcp
