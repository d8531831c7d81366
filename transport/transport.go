package transport

import "github.com/holdfast-db/holdfast/raft"

// Network is the sending half of a network between members. Send never blocks
// and may lose, delay, repeat or reorder what it is given; what arrives has the
// bytes that were sent. transport/tcp's Transport implements it. No package
// here takes a Network as a parameter: the server uses its Transport directly,
// and the simulator delivers frames by events of its own.
type Network interface {
	// Send queues one encoded frame (AppendFrame). The frame must not be
	// modified afterwards.
	Send(to raft.NodeID, frame []byte)
}

// Kind says how a frame's payload is read.
type Kind uint8

const (
	// KindRaft holds one raft.Message (AppendMessage).
	KindRaft Kind = 1 + iota
	// KindForward holds client requests on their way to the leader.
	KindForward
	// KindForwardReply holds their refusals, and answers that don't come
	// through the log (keep-alives, remaining TTLs).
	KindForwardReply
	// KindPing lets an idle link notice that it is dead. Its payload is empty.
	KindPing
	// KindSnapshot marks the frames of a snapshot stream.
	KindSnapshot
	// KindHello is the first frame of a connection in each direction (AppendHello).
	KindHello
	// KindRefusal answers a Hello instead of one (AppendRefusal).
	KindRefusal
	// KindStanding tells the other end of a duplex connection whether either process counts.
	KindStanding
	// KindTunnel requests or opens a connection to a member that can't be dialed.
	KindTunnel
	kindEnd
)

// String names the kind as logs and metrics do.
func (k Kind) String() string {
	if k == 0 || k >= kindEnd {
		return "unknown"
	}
	return [...]string{"", "raft", "forward", "forward-reply", "ping", "snapshot", "hello", "refusal", "standing", "tunnel"}[k]
}

// PayloadMax is the largest payload of a kind in bytes, 0 for an unknown kind.
// It is checked before anything is allocated.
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
	case KindHello, KindRefusal, KindStanding, KindTunnel:
		return 4 << 10
	default:
		return 0
	}
}

// Frame is one unit on a link. KindForward and KindForwardReply payloads
// belong to server/replica and are opaque here.
type Frame struct {
	Kind    Kind
	Payload []byte
	// More: bytes of another frame came together with this one. A link sets it.
	More bool
}

// ProtocolVersion is what this build speaks; ProtocolVersionMin is the oldest
// that it still understands. A link is made if each side's version is at least
// the other's minimum, and speaks the lower of the two.
const (
	ProtocolVersion    uint32 = 1
	ProtocolVersionMin uint32 = 1
)

// HelloURLsBytesMax bounds Hello.URLs.
const HelloURLsBytesMax = 2 << 10

// HelloHistoryBytesMax bounds Hello.History.
const HelloHistoryBytesMax = 1900

// Hello opens every connection, both ways, before any other frame: a link is
// refused, with a reason in words, if cluster, member or version don't fit.
type Hello struct {
	Version     uint32 // protocol version
	Cluster     uint64
	From, To    raft.NodeID // the dialler, and the member that it means to reach
	Incarnation raft.Incarnation
	Boot        uint64
	Snapshot    bool // the connection carries one snapshot stream
	// Term is the sender's, and Durable its last durable entry: for logs. (Raft
	// itself finds out from every message whether a disk has lost something.)
	Term    raft.Term
	Durable raft.EntryID
	// URLs is where the sender can be dialled, comma-separated: a member that
	// missed configuration changes learns from it how to answer a leader that
	// it has never heard of. At most HelloURLsBytesMax.
	URLs string
	// Nonce is drawn at each start. With Incarnation and Boot it tells the member's
	// process from another one that runs on a copy of its disk. 0: not told, as by
	// members of the first release.
	Nonce uint64
	// Config is the index of the newest configuration that the sender knows.
	Config raft.Index
	// EndOnly: the dialler sends nothing more, and learns from the connection's end that
	// the other process has ended. EndsEarly: the sender accepts such connections, and
	// they end as soon as it is killed.
	EndOnly, EndsEarly bool
	// TakesAnswers: the sender reads the answers to its frames on the connection that it
	// has dialled. Others, as those of the first release, get them over a link.
	TakesAnswers bool
	// Duplex: the sender reads every kind of frame on this connection, whichever side has dialed,
	// and knows KindStanding and KindTunnel. Releases up to 916dbc68 don't.
	Duplex bool
	// Unlisted: the sender's own configuration lists none of URLs for the sender.
	Unlisted bool
	// History summarizes the sender's log, in at most HelloHistoryBytesMax bytes that are
	// opaque here. It is empty if the sender's version doesn't read lineages.
	History string
}

// Process is one run of a member's process.
type Process struct {
	Incarnation raft.Incarnation
	Boot, Nonce uint64
}

// Process returns the run that the Hello comes from.
func (h *Hello) Process() Process { return Process{h.Incarnation, h.Boot, h.Nonce} }
