// Package transport defines the wire format of the peer protocol: frames, Raft
// messages and the connection handshake. Package transport/tcp carries the frames
// between real members. The simulator's network uses the same codec, so injected
// bit flips and truncated frames exercise production code.
//
// # Guarantees
//
//  1. Corruption is detected. A frame's CRC-32C covers its kind, length and
//     payload. Each log entry also has an end-to-end CRC over its type, index, term
//     and data, computed by the leader that created the entry and verified here. It
//     catches corruption in a member's memory or log before the frame was built.
//  2. Untrusted input never causes a panic, or an allocation larger than a small
//     multiple of the bytes received. A length is first checked against the limit
//     for its frame kind; above 1 MiB the buffer grows as data arrives.
//  3. The encoding is canonical: [AppendMessage] reproduces the exact bytes of any
//     input that [DecodeMessage] accepts. A fuzz test checks this.
//  4. A malformed frame closes the connection, since the next frame boundary is
//     unknown. Raft treats this as message loss.
//
// # Example
//
// Leader 0xa of term 7 sends entry 42 ("hi", after 41@7, commit index 40) to 0xb:
//
//	frame   53 00 00 00  01 00 0000 crc…      83 bytes of payload, KindRaft
//	        05 00 18 08                       AppendEntries; fields: Prev, Commit, Entries
//	        0a… 0b… 01… 07…                   from, to, incarnation, term (u64 each)
//	        07… 29…                           Prev: term 7, index 41
//	        28…                               Commit 40
//	        01 00 00 00                       one entry; its index, 42, is implicit
//	        07… 01 02 00 00 00 crc… 68 69     term 7, command, 2 bytes, its CRC, data
//
// [AppendMessageFrame] encodes a message directly into the send buffer, copying the
// entry data once. [DecodeFrame] and DecodeMessage do not copy entry data: the
// entries alias the receive buffer and keep it alive. A frame holds one message, so
// retained entries pin only a few dozen bytes each beyond their data.
// [MessageFrameParts] yields the same frame without copying the last entry's data.
//
// # Handshake
//
// The dialer opens each connection with a [Hello]. It contains the cluster ID, the
// IDs of the sender and the intended receiver, and the sender's incarnation, boot
// counter, last durable entry, leader priority and election timeout. The acceptor responds with its own Hello, or with
// a [Refusal] that gives the reason. All later frames belong to that pair of
// members, and the receiver checks each message's From against it. Package
// transport/tcp describes how connections are used.
//
// # Design decisions
//
//   - No compression. Peers are usually on a fast network, and snapshots are
//     already compressed.
//   - No HTTP/2 or gRPC for Raft traffic. One ordered stream of frames needs neither
//     multiplexing nor header compression, and Raft has its own flow control.
//   - No protobuf. A message has 16 optional fields, specified in message.go, with
//     one presence bit each. All 16 bits are in use, so another field needs a format
//     change; the handshake carries a protocol version for that purpose.
//   - No encryption at this layer. CRCs detect accidental corruption only;
//     transport/tcp provides TLS.
//
// # Sources
//
// Raft (Ongaro and Ousterhout, 2014), Figure 2, for the messages; Ongaro's thesis,
// §10.2.1, for replicating in parallel with the leader's disk write; etcd #20418,
// for why a read ID includes the incarnation and boot counter.
package transport
