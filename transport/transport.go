package transport

import "github.com/holdfast-db/holdfast/raft"

// Network is the sending side of a network between members. Send never blocks. Frames may be lost,
// delayed, duplicated or reordered, but a frame that arrives is unmodified. The Transport of
// package transport/tcp implements Network. No package in this module takes a Network as a
// parameter: the server uses its Transport directly, and the simulator delivers frames as simulated
// events.
type Network interface {
	// Send queues one encoded frame (AppendFrame). The frame must not be
	// modified afterwards.
	Send(to raft.NodeID, frame []byte)
}

// Kind is the type of a frame, which determines how its payload is decoded.
type Kind uint8

const (
	// KindRaft holds one raft.Message (AppendMessage).
	KindRaft Kind = 1 + iota
	// KindForward holds client requests that a follower forwards to the leader.
	KindForward
	// KindForwardReply holds the leader's rejections of forwarded requests, and the responses that
	// do not pass through the log (lease keep-alives and remaining TTLs).
	KindForwardReply
	// KindPing is sent periodically to detect a failed connection. Its payload is empty.
	KindPing
	// KindSnapshot marks the frames of a snapshot stream.
	KindSnapshot
	// KindHello is the first frame of a connection in each direction (AppendHello).
	KindHello
	// KindRefusal rejects a Hello, an established connection or a snapshot (AppendRefusal).
	KindRefusal
	// KindStanding reports whether each of the connection's two processes is confirmed as the only
	// process with its member ID. A duplicate could be running on a copy of the member's disk (see
	// package transport/peering).
	KindStanding
	// KindTunnel requests or opens a connection to a member that can't be dialed.
	KindTunnel
	// KindProof follows a Hello with a Challenge, and shows that its sender has a private key (see package transport/peering).
	KindProof
	kindEnd
)

// String names the kind as logs and metrics do.
func (k Kind) String() string {
	if k == 0 || k >= kindEnd {
		return "unknown"
	}
	return [...]string{"", "raft", "forward", "forward-reply", "ping", "snapshot", "hello", "refusal", "standing", "tunnel", "proof"}[k]
}

// PayloadMax returns the maximum payload size in bytes of a frame of this kind, or 0 for an unknown
// kind. Decoders check this limit before they allocate memory.
func (k Kind) PayloadMax() int {
	switch k {
	case KindRaft, KindForward, KindForwardReply:
		// An entry holds a batch of client requests, and an operator may raise
		// --max-request-bytes far above etcd's 1.5 MiB.
		return 64 << 20
	case KindPing:
		return 0
	case KindSnapshot:
		return 1 << 20
	case KindHello, KindRefusal, KindStanding, KindTunnel, KindProof:
		return 4 << 10
	default:
		return 0
	}
}

// Frame is the unit of transmission on a connection. The payloads of KindForward and
// KindForwardReply are defined by member/replica, and are opaque to this package.
type Frame struct {
	Kind    Kind
	Payload []byte
	// More is set by the receiving connection if bytes of the next frame have already arrived.
	More bool
}

// ProtocolVersion is the protocol version of this build, and ProtocolVersionMin is the oldest
// version that it supports. Two members can connect if each one's version is at least the other's
// minimum. They then use the lower of their versions.
const (
	ProtocolVersion    uint32 = 1
	ProtocolVersionMin uint32 = 1
)

// HelloURLsBytesMax bounds Hello.URLs.
const HelloURLsBytesMax = 2 << 10

// HelloHistoryBytesMax bounds Hello.History.
const HelloHistoryBytesMax = 1900

// Hello is the handshake message, which each side sends as the first frame of a connection. If the
// cluster, the member or the version does not match, the acceptor responds with a [Refusal]
// instead.
type Hello struct {
	Version     uint32 // protocol version
	Cluster     uint64
	From, To    raft.NodeID // the sender and the intended receiver
	Incarnation raft.Incarnation
	Boot        uint64
	Snapshot    bool // the connection carries one snapshot stream
	// Term and Durable are the sender's term and last durable entry. They appear in logs, and let
	// package transport/peering recognize a process that runs on an outdated copy of a disk. Package raft
	// does not rely on them: it detects lost state from a field of its own messages (see raft.Epoch).
	Term    raft.Term
	Durable raft.EntryID
	// URLs lists the sender's peer URLs, comma-separated, in at most HelloURLsBytesMax bytes. A
	// member that has missed configuration changes uses them to reach a leader that it does not
	// know yet.
	URLs string
	// Nonce is chosen at random at each start. Together with the disk ID (Incarnation) and the count of
	// starts (Boot), it distinguishes the member's process from another process that runs on a copy of
	// the member's disk. It is 0 if the sender doesn't use nonces (raft.Config.Nonce).
	Nonce uint64
	// Config is the index of the newest configuration that the sender knows.
	Config raft.Index
	// EndOnly marks this connection as a crash detector: the dialer sends nothing after the handshake,
	// and waits for the acceptor's exit to close the connection.
	//
	// EndsEarly advertises a capability: the sender of this Hello accepts EndOnly connections, and
	// they close as soon as its process is killed.
	EndOnly, EndsEarly bool
	// Duplex means that the sender reads every kind of frame on this connection, whichever side has
	// dialed, and understands KindStanding and KindTunnel.
	Duplex bool
	// Unlisted means that the sender is not at its configured address: its own configuration lists addresses for it,
	// but none of them is in Hello.URLs.
	Unlisted bool
	// History summarizes the sender's log, so that the receiver can detect whether the two members'
	// histories have diverged. It has at most HelloHistoryBytesMax bytes, and is opaque to this package.
	History string
	// Dialed identifies the URL that the sender has dialed. It is 0 in a response, and on a relayed connection.
	Dialed URLDigest
	// Priority is the sender's raft.Config.Priority, and ElectionMicros its minimum election timeout. Priority is sent
	// only if ElectionMicros is not 0.
	Priority       int32
	ElectionMicros uint64
	// ReadsConfirmations means that the sender accepts a KindForward frame with a raft.Confirmation. Every member
	// sets this flag, and refuses a peer without it, because such a peer runs release 0.10 or older.
	ReadsConfirmations bool
	// Challenge, if not zero, asks the acceptor for a KindProof frame. Only a dialer sets it.
	Challenge Challenge
	// Format is the highest cluster format that the sender reads. Release 0.11 sends none.
	Format raft.Format
}

// Challenge is a random value that makes a signature valid for only one connection.
type Challenge [16]byte

// Process identifies one run of a member's process, from start to exit.
type Process struct {
	Incarnation raft.Incarnation
	Boot, Nonce uint64
}

// Process returns the identity of the process that sent the Hello.
func (h *Hello) Process() Process { return Process{h.Incarnation, h.Boot, h.Nonce} }
