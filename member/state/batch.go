package state

import (
	"encoding/binary"
	"fmt"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// Encoded is a [Command] whose body is already encoded, so that many commands can be packed into one
// log entry without being decoded.
type Encoded struct {
	ID     RequestID
	Term   uint64
	Caller auth.Caller
	Body   []byte
}

// The first byte of a batch is its format version. batchVersionTimed adds the time, as a uvarint after the version.
const (
	batchVersion      = 2
	batchVersionTimed = 3
)

// A log entry's data is a batch of commands, encoded as shown below. A command's origin is its RequestID without
// the sequence number, and identifies the process that received the request.
//
//	+---------+-------+---------------------------------------------------+
//	| version | count | per command                                       |
//	| byte    | uvar. |                                                   |
//	+---------+-------+---------------------------------------------------+
//	  origin  byte: 0 none (Seq 0) · 1 as the command before · 2 follows:
//	          [member fixed64, incarnation fixed64, boot uvarint]
//	  seq     uvarint, absent with origin 0
//	  term    uvarint
//	  auth    uvarint: revision at which the caller was authenticated; 0: none
//	  user    bytes, the caller's name; absent with auth 0
//	  body    bytes
//
// An origin takes at least 17 bytes, so it is omitted if it is the same as the previous command's. The constants
// are the values of the origin byte.
const (
	originNone byte = iota
	originSame
	originNew
)

const commandSizeMin = 4 // smallest encoded command: origin, term, auth and body length

// CommandOverheadMax is the maximum number of bytes that [AppendBatch] adds to a command's body.
const CommandOverheadMax = 1 + 8 + 8 + 6*binary.MaxVarintLen64 + auth.NameBytesMax

// AppendBatch appends the encoding of a batch of commands. It copies the
// bodies, which come from AppendBody.
func AppendBatch(dst []byte, batch []Encoded) []byte { return AppendTimedBatch(dst, 0, batch) }

// AppendTimedBatch is like [AppendBatch], but the commands' revisions record the given [mvcc.Attribution.Time] and their
// authors, unless time is 0. Release 0.11 can't read a batch with a time.
func AppendTimedBatch(dst []byte, time int64, batch []Encoded) []byte {
	if time == 0 {
		dst = append(dst, batchVersion)
	} else {
		dst = binary.AppendUvarint(append(dst, batchVersionTimed), uint64(time))
	}
	dst = binary.AppendUvarint(dst, uint64(len(batch)))
	var origin RequestID
	for i := range batch {
		dst = appendOrigin(dst, &batch[i].ID, &origin)
		dst = binary.AppendUvarint(dst, batch[i].Term)
		dst = AppendCaller(dst, batch[i].Caller)
		dst = appendBytes(dst, batch[i].Body)
	}
	return dst
}

func appendOrigin(dst []byte, id, last *RequestID) []byte {
	switch {
	case id.Seq == 0:
		return append(dst, originNone)
	case last.Seq != 0 && sameOrigin(id, last):
		dst = append(dst, originSame)
	default:
		dst = append(dst, originNew)
		dst = binary.LittleEndian.AppendUint64(dst, id.Member)
		dst = binary.LittleEndian.AppendUint64(dst, id.Incarnation)
		dst = binary.AppendUvarint(dst, id.Boot)
	}
	*last = *id
	return binary.AppendUvarint(dst, id.Seq)
}

func sameOrigin(a, b *RequestID) bool {
	return a.Member == b.Member && a.Incarnation == b.Incarnation && a.Boot == b.Boot
}

// Batch reads a batch one command at a time:
//
//	b := OpenBatch(data)
//	for b.Next() {
//		use(b.Command)
//	}
//	if err := b.Err(); err != nil { … }
type Batch struct {
	// Command is the command that Next last read. Its Body aliases the batch's data.
	Command Encoded
	// Time is the leader's time when it proposed the batch, or 0.
	Time int64

	r      reader
	left   int
	origin RequestID
}

// OpenBatch returns a reader for an encoded batch. [Batch.Err] reports any decoding error.
func OpenBatch(data []byte) Batch {
	b := Batch{r: reader{b: data}}
	switch v := b.r.byte(); {
	case v == batchVersionTimed:
		b.Time = b.r.time()
	case b.r.err == nil && v != batchVersion:
		b.r.unknown("batch version", uint64(v))
	}
	b.left = b.r.count(commandSizeMin)
	return b
}

// Len returns the number of unread commands.
func (b *Batch) Len() int { return b.left }

// Next reads the next command, and reports whether there was one.
func (b *Batch) Next() bool {
	if b.left == 0 || b.r.err != nil {
		return false
	}
	b.left--
	b.Command = Encoded{
		ID:     b.id(),
		Term:   b.r.uvarint(),
		Caller: b.r.caller(),
		Body:   b.r.bytes(),
	}
	return b.r.err == nil
}

// AppendCaller appends the identity of the user who issued a command, as it is encoded in a batch: c.Revision,
// followed by c.Name. An unauthenticated caller has revision 0, and the name is omitted. The name must have at most
// auth.NameBytesMax bytes.
func AppendCaller(dst []byte, c auth.Caller) []byte {
	if c.Revision == 0 {
		return append(dst, 0)
	}
	return appendBytes(binary.AppendUvarint(dst, c.Revision), c.Name)
}

// DecodeCaller decodes the output of [AppendCaller] from the start of data, and returns the remaining bytes.
func DecodeCaller(data []byte) (c auth.Caller, rest []byte, err error) {
	r := reader{b: data}
	c = r.caller()
	return c, r.b, r.err
}

func (r *reader) caller() auth.Caller {
	c := auth.Caller{Revision: r.uvarint()}
	if c.Revision == 0 {
		return c
	}
	name := r.bytes()
	if r.err == nil && (len(name) == 0 || len(name) > auth.NameBytesMax) {
		r.fail("caller name is empty or too long")
	}
	c.Name = string(name)
	return c
}

// time reads a known [mvcc.Attribution.Time].
func (r *reader) time() int64 {
	time := r.uvarint()
	if time == 0 || time > mvcc.TimeMax {
		r.fail("time out of range")
		return 0
	}
	return int64(time)
}

func (b *Batch) id() RequestID {
	tag := b.r.byte()
	switch {
	case tag == originNone:
		return RequestID{}
	case tag == originSame && b.origin.Seq != 0:
	case tag == originNew:
		next := RequestID{Member: b.r.fixed64(), Incarnation: b.r.fixed64(), Boot: b.r.uvarint()}
		if b.origin.Seq != 0 && sameOrigin(&next, &b.origin) {
			b.r.fail("origin repeated")
		}
		b.origin = next
	default:
		b.r.fail("bad origin")
		return RequestID{}
	}
	b.origin.Seq = b.r.uvarint()
	if b.origin.Seq == 0 {
		b.r.fail("origin without a sequence number")
	}
	return b.origin
}

// Err returns the error that stopped Next, if any. Trailing bytes after the last command are also an error.
func (b *Batch) Err() error {
	if b.left > 0 && b.r.err == nil {
		panic(fmt.Sprintf("state: Batch.Err with %d commands unread", b.left))
	}
	return b.r.close()
}

// AppendRequestID appends the encoding of a request ID: the member and incarnation as 8 bytes each, then the boot
// and sequence numbers as uvarints. A membership change carries this encoding in Membership.Context, to identify
// the request that caused the change.
func AppendRequestID(dst []byte, id RequestID) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, id.Member)
	dst = binary.LittleEndian.AppendUint64(dst, id.Incarnation)
	return binary.AppendUvarint(binary.AppendUvarint(dst, id.Boot), id.Seq)
}

// DecodeRequestID decodes the output of [AppendRequestID]. Empty data yields the zero ID.
func DecodeRequestID(data []byte) (RequestID, error) {
	if len(data) == 0 {
		return RequestID{}, nil
	}
	r := reader{b: data}
	id := RequestID{Member: r.fixed64(), Incarnation: r.fixed64(), Boot: r.uvarint(), Seq: r.uvarint()}
	return id, r.close()
}
