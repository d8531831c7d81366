package transport

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfast-db/holdfast/raft"
)

// A Hello is the payload of the first frame in each direction.
//
//	0        8         12      16        24     32    40            48
//	├────────┼─────────┼───────┼─────────┼──────┼─────┼─────────────┼
//	│ magic  │ version │ flags │ cluster │ from │ to  │ incarnation │
//	│ 8 B    │ u32     │ u32   │ u64     │ u64  │ u64 │ u64         │
//	├────────┼─────────┼───────┴─────────┴──────┴─────┴─────────────┤
//	│ boot   │ term    │ durable: term u64, index u64               │
//	│ u64    │ u64     │                                            │
//	48       56        64                                           80
//	├────────┼─────────┼────────────────────────────────────────────┤
//	│ length │ URLs    │ nonce, config: u64 each; of later versions…│
//	│ u16    │         │                                            │
//	80       82        82+length
//
// The constants below list the flags, starting at the lowest bit. After config come the fields whose flags are set:
// History, with a u16 length, Dialed (u64), Priority (i32) and ElectionMicros (u64), Challenge, and Format (u8). Unknown flags and
// trailing bytes are reserved for later versions, and are ignored.
const helloBytesMin = 82

// helloProcessBytes is the combined size of the nonce and config fields.
const helloProcessBytes = 16

// helloMagic begins every Hello, and identifies the sender as a Holdfast peer.
const helloMagic = "HFPEER\r\n"

// The unnamed bits are retired. Releases up to 0.11 set them, so they must never be reused.
const (
	helloSnapshot uint32 = 1 << iota
	helloEndOnly
	helloEndsEarly
	_
	helloHistory
	helloDuplex
	helloUnlisted
	_
	helloDialed
	_
	helloPriority
	helloChallenge
	helloReadsConfirmations
	helloFormat
)

// AppendHello appends the encoding of h. It panics if h.URLs exceeds HelloURLsBytesMax, which the
// caller must have checked at startup.
func AppendHello(dst []byte, h Hello) []byte {
	le := binary.LittleEndian
	dst = append(slices.Grow(dst, helloBytesMin+len(h.URLs)+helloProcessBytes+2+len(h.History)+8+4+8+len(h.Challenge)+1), helloMagic...)
	dst = le.AppendUint32(dst, h.Version)
	dst = le.AppendUint32(dst, h.flags())
	dst = le.AppendUint64(dst, h.Cluster)
	dst = le.AppendUint64(dst, uint64(h.From))
	dst = le.AppendUint64(dst, uint64(h.To))
	dst = le.AppendUint64(dst, uint64(h.Incarnation))
	dst = le.AppendUint64(dst, h.Boot)
	dst = le.AppendUint64(dst, uint64(h.Term))
	dst = appendEntryID(dst, h.Durable)
	if len(h.URLs) > HelloURLsBytesMax {
		panic(fmt.Sprintf("transport: %d bytes of URLs in a hello, at most %d fit", len(h.URLs), HelloURLsBytesMax))
	}
	dst = le.AppendUint16(dst, uint16(len(h.URLs)))
	dst = append(dst, h.URLs...)
	dst = le.AppendUint64(dst, h.Nonce)
	dst = le.AppendUint64(dst, uint64(h.Config))
	if h.History != "" {
		dst = append(le.AppendUint16(dst, uint16(len(h.History))), h.History...)
	}
	if h.Dialed != 0 {
		dst = le.AppendUint64(dst, uint64(h.Dialed))
	}
	if h.ElectionMicros != 0 {
		dst = le.AppendUint32(dst, uint32(h.Priority))
		dst = le.AppendUint64(dst, h.ElectionMicros)
	}
	if h.Challenge != (Challenge{}) {
		dst = append(dst, h.Challenge[:]...)
	}
	if h.Format != 0 {
		dst = append(dst, byte(h.Format))
	}
	return dst
}

func (h *Hello) flags() uint32 {
	var flags uint32
	if h.Snapshot {
		flags |= helloSnapshot
	}
	if h.EndOnly {
		flags |= helloEndOnly
	}
	if h.EndsEarly {
		flags |= helloEndsEarly
	}
	if h.History != "" {
		flags |= helloHistory
	}
	if h.Duplex {
		flags |= helloDuplex
	}
	if h.Unlisted {
		flags |= helloUnlisted
	}
	if h.Dialed != 0 {
		flags |= helloDialed
	}
	if h.ElectionMicros != 0 {
		flags |= helloPriority
	}
	if h.Challenge != (Challenge{}) {
		flags |= helloChallenge
	}
	if h.ReadsConfirmations {
		flags |= helloReadsConfirmations
	}
	if h.Format != 0 {
		flags |= helloFormat
	}
	return flags
}

// DecodeHello decodes a Hello. Errors wrap ErrMalformed. It checks only the encoding; [CheckHello]
// decides whether to accept the peer.
func DecodeHello(b []byte) (Hello, error) {
	c := cursor{rest: b}
	if magic := c.bytes(len(helloMagic), "magic"); c.err == nil && string(magic) != helloMagic {
		c.fail("magic %q", magic)
	}
	h := Hello{Version: c.u32("version")}
	flags := c.u32("flags")
	h.Snapshot, h.EndOnly, h.EndsEarly = flags&helloSnapshot != 0, flags&helloEndOnly != 0, flags&helloEndsEarly != 0
	h.Duplex, h.Unlisted = flags&helloDuplex != 0, flags&helloUnlisted != 0
	h.ReadsConfirmations = flags&helloReadsConfirmations != 0
	h.Cluster = c.u64("cluster")
	h.From = raft.NodeID(c.u64("from"))
	h.To = raft.NodeID(c.u64("to"))
	h.Incarnation = raft.Incarnation(c.u64("incarnation"))
	h.Boot = c.u64("boot")
	h.Term = raft.Term(c.u64("term"))
	h.Durable = c.entryID("durable")
	h.URLs = decodeURLs(&c)
	if len(c.rest) >= helloProcessBytes { // release 0.1 ends its Hello earlier, and is refused with the upgrade step
		h.Nonce, h.Config = c.u64("nonce"), raft.Index(c.u64("config"))
	}
	if flags&helloHistory != 0 {
		h.History = string(c.bytes(int(c.u16("history length")), "history"))
	}
	if flags&helloDialed != 0 {
		h.Dialed = URLDigest(c.u64("dialed"))
	}
	if flags&helloPriority != 0 {
		h.Priority = int32(c.u32("priority"))
		h.ElectionMicros = c.u64("election timeout")
		if h.ElectionMicros == 0 {
			c.fail("election timeout 0")
		}
	}
	if flags&helloChallenge != 0 {
		copy(h.Challenge[:], c.bytes(len(h.Challenge), "challenge"))
	}
	if flags&helloFormat != 0 {
		h.Format = raft.Format(c.u8("format"))
	}
	if c.err != nil {
		return Hello{}, fmt.Errorf("hello: %w", c.err)
	}
	return h, nil
}

func decodeURLs(c *cursor) string {
	length := c.u16("URLs length")
	if length > HelloURLsBytesMax {
		c.fail("%d bytes of URLs, at most %d allowed", length, HelloURLsBytesMax)
	}
	return string(c.bytes(int(length), "URLs"))
}

// RefusalCode is the machine-readable reason for a Refusal.
type RefusalCode uint8

const (
	RefusedVersion     RefusalCode = 1 + iota // no version in common
	RefusedCluster                            // the two members belong to different clusters
	RefusedMember                             // the acceptor is not the member that the dialer meant to reach
	RefusedUnknownPeer                        // the acceptor has no peers, or doesn't know the dialer's key
	RefusedSelf                               // a member dialed itself
	RefusedIncarnation                        // the dialer's disk ID or boot number is not what the acceptor expects
	RefusedBusy                               // a temporary refusal; the dialer may retry
	RefusedSnapshot                           // the snapshot is not needed, or could not be stored
	RefusedRemoved                            // the dialer was permanently removed from the cluster
	RefusedCopy                               // another process has the dialer's member ID
	RefusedLineage                            // the dialer belongs to another cluster history; sent only if Hello.History is set
	RefusedConflict                           // the dialer has committed different entries; sent only if Hello.History is set
	refusalEnd
)

// Refusal is the response to a rejected Hello.
type Refusal struct {
	Code   RefusalCode
	Reason string // one human-readable line of at most RefusalReasonBytesMax bytes
}

// RefusalReasonBytesMax bounds the length of Refusal.Reason.
const RefusalReasonBytesMax = 1024

// Error makes a Refusal usable as the error of a handshake.
func (r *Refusal) Error() string { return "transport: refused by peer: " + r.Reason }

// AppendRefusal appends the encoding of r: the code (u8), followed by the reason, which is
// truncated to RefusalReasonBytesMax bytes.
func AppendRefusal(dst []byte, r Refusal) []byte {
	reason := r.Reason
	if len(reason) > RefusalReasonBytesMax {
		reason = strings.ToValidUTF8(reason[:RefusalReasonBytesMax], "")
	}
	return append(append(dst, byte(r.Code)), reason...)
}

// DecodeRefusal decodes a Refusal. It replaces unprintable characters in the reason, because the
// reason is untrusted input that is written to logs.
func DecodeRefusal(b []byte) (Refusal, error) {
	if len(b) == 0 || len(b) > 1+RefusalReasonBytesMax || b[0] == 0 || RefusalCode(b[0]) >= refusalEnd {
		return Refusal{}, fmt.Errorf("refusal: %w: %d bytes", ErrMalformed, len(b))
	}
	reason := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return '?'
		}
		return r
	}, string(b[1:]))
	return Refusal{Code: RefusalCode(b[0]), Reason: reason}, nil
}

// CheckHello checks a peer's handshake message against this member's own. It returns nil if the protocol
// version, the cluster ID and the member IDs are acceptable, and otherwise the reason to refuse the peer.
// The caller must still check that peer.From is a known member and has the expected disk ID (incarnation).
func CheckHello(self, peer Hello) *Refusal {
	refuse := func(code RefusalCode, format string, args ...any) *Refusal {
		return &Refusal{Code: code, Reason: fmt.Sprintf(format, args...)}
	}
	switch {
	case peer.Version < ProtocolVersionMin:
		return refuse(RefusedVersion, "protocol version %d is too old, member %v supports %d to %d",
			peer.Version, self.From, ProtocolVersionMin, self.Version)
	case peer.Cluster != self.Cluster && peer.Durable.Index == 0 && self.Durable.Index == 0:
		return refuse(RefusedCluster, "member %v belongs to cluster %x, not to %x, and neither member has data: their --initial-cluster or --initial-cluster-token differs", self.From, self.Cluster, peer.Cluster)
	case peer.Cluster != self.Cluster:
		return refuse(RefusedCluster, "member %v belongs to cluster %x, not to %x; if one of the clusters was recovered, join it with `holdfast recover --set-aside`", self.From, self.Cluster, peer.Cluster)
	case peer.To != self.From:
		return refuse(RefusedMember, "this is member %v, not %v: the address belongs to another member", self.From, peer.To)
	case peer.From == self.From:
		return refuse(RefusedSelf, "member %v dialed itself, or two members have the same ID", self.From)
	}
	return nil
}
