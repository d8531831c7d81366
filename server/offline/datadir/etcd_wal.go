package datadir

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/holdfast-db/holdfast/raft"
)

// A segment of etcd's WAL is a sequence of frames, followed by zeros:
//
//	│ length: 56 bits │ padding: 3 bits of the top byte │ record │ padding │
//
// The first word is little-endian. The record and its data are protobufs with these field numbers:
//
//	record     1 type, 2 CRC-32C of all data so far, 3 data
//	metadata   1 member, 2 cluster
//	entry      1 type, 2 term, 3 index, 4 data
//	request    one of writeRequests, or another field for a request that changes no imported data
//	change     2 type (0 adds a voter), 4 the member as JSON
//	state      1 term, 2 vote, 3 commit index
//	snapshot   1 index
//
// A restore of N members writes N changes in term 1, and a snapshot at index N.
const (
	recordMetadata = 1 + iota
	recordEntry
	recordState
	recordCRC
	recordSnapshot

	entryRequest, entryChange = 0, 1
)

// writeRequests are the fields of etcd's InternalRaftRequest that change keys, leases, users or roles.
var writeRequests = []protowire.Number{
	4, 5, 6, 8, 9, // put, delete, transaction, grant and revoke a lease
	1000, 1011, // enable and disable auth
	1100, 1101, 1103, 1104, 1105, // users
	1200, 1201, 1203, 1204, // roles
}

// etcdWAL summarizes consecutive segments.
type etcdWAL struct {
	Restore
	last, snapshot, commit uint64         // indexes
	lastTerm               uint64         // of the last entry
	hard                   raft.HardState // the last term and vote
	// writes are the ascending indexes of the entries that hold writes. A snapshot from the leader counts as one write.
	writes []uint64
	// damaged is true if a segment ends with a torn or damaged frame.
	damaged bool
	// ran is true if the segment holds anything that a restore does not write, a torn frame included.
	ran bool
	// onEntry, if not nil, receives each entry's index and request, which is nil for a change of the members.
	// The request is valid only during the call.
	onEntry func(index uint64, request []byte)
}

// restored reports whether a restore has written all of its records.
func (w *etcdWAL) restored() bool {
	_, listed := w.Initial.Find(raft.NodeID(w.Member))
	return !w.ran && listed && w.snapshot == w.last && len(w.Initial.Members) <= raft.MembersMax
}

// scan adds a segment. It returns an error only if reading fails.
func (w *etcdWAL) scan(segment io.Reader) error {
	in := bufio.NewReader(segment)
	var frame bytes.Buffer
	for crc := uint32(0); ; {
		encoded, err := readFrame(in, &frame)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}
		r, ok := parseFields(encoded)
		crc = crc32.Update(crc, castagnoli, r[3].bytes)
		if r[1].number == recordCRC {
			crc = uint32(r[2].number)
		}
		if err != nil || !ok || crc != uint32(r[2].number) {
			w.ran, w.damaged = true, true
			return nil
		}
		w.ran = !w.add(r[1].number, r[3].bytes) || w.ran
	}
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// readFrame returns io.EOF after the last frame. The buffer grows only with the bytes that are there.
func readFrame(in io.Reader, buf *bytes.Buffer) ([]byte, error) {
	var head uint64
	if err := binary.Read(in, binary.LittleEndian, &head); err != nil || head == 0 {
		return nil, cmp.Or(err, io.EOF)
	}
	length, padding := int64(head&(1<<56-1)), int64(head>>56&7)
	buf.Reset()
	if _, err := io.CopyN(buf, in, length+padding); errors.Is(err, io.EOF) {
		return nil, io.ErrUnexpectedEOF
	} else if err != nil {
		return nil, err
	}
	return buf.Bytes()[:length], nil
}

// add reports whether a restore could have written the record.
func (w *etcdWAL) add(kind uint64, data []byte) bool {
	f, ok := parseFields(data)
	switch kind {
	case recordMetadata:
		w.Member, w.Cluster = f[1].number, f[2].number
	case recordEntry:
		var request []byte
		if f[1].number == entryRequest {
			request = f[4].bytes
		}
		if w.onEntry != nil {
			w.onEntry(f[3].number, request)
		}
		w.addEntry(f[3].number, writeIn(request) != 0)
		w.lastTerm = f[2].number
		return ok && !w.ran && f[1].number == entryChange && f[2].number == 1 && w.addVoter(f[4].bytes)
	case recordState:
		w.commit = max(w.commit, f[3].number)
		w.hard = raft.HardState{Term: raft.Term(f[1].number), Vote: raft.NodeID(f[2].number)}
		return ok && f[1].number == 1
	case recordSnapshot:
		if w.snapshot = f[1].number; w.ran && w.snapshot > w.last {
			w.addEntry(w.snapshot, true)
		}
	case recordCRC:
	default:
		return false
	}
	return ok
}

// addEntry replaces the entries from an index on, as a new leader's entry does.
func (w *etcdWAL) addEntry(index uint64, write bool) {
	kept, _ := slices.BinarySearch(w.writes, index)
	w.writes, w.last = w.writes[:kept], index
	if write {
		w.writes = append(w.writes, index)
	}
}

// writeIn returns the field number from writeRequests that an entry's data contains, or 0.
func writeIn(request []byte) protowire.Number {
	const v2 = 2 // the request of the v2 API, or its method if the data is such a request itself
	for len(request) > 0 {
		number, _, size := protowire.ConsumeField(request)
		if size < 0 || number == v2 {
			return 0
		}
		if slices.Contains(writeRequests, number) {
			return number
		}
		request = request[size:]
	}
	return 0
}

// addVoter accepts voters in the order of their IDs, as a restore writes them.
func (w *etcdWAL) addVoter(change []byte) bool {
	var m struct {
		ID       raft.NodeID `json:"id"`
		PeerURLs []string    `json:"peerURLs"`
	}
	f, ok := parseFields(change)
	if !ok || f[2].number != 0 || json.Unmarshal(f[4].bytes, &m) != nil || m.ID == 0 || len(m.PeerURLs) == 0 {
		return false
	}
	members := w.Initial.Members
	if w.last != uint64(len(members))+1 || len(members) > 0 && m.ID <= members[len(members)-1].ID {
		return false
	}
	slices.Sort(m.PeerURLs)
	w.Initial.Members = append(members, raft.Member{ID: m.ID, Voter: true, Address: strings.Join(m.PeerURLs, ",")})
	return true
}

// fields are the first fields of a protobuf, indexed by field number.
type fields [18]struct {
	number  uint64
	bytes   []byte
	present bool // of a number
}

func parseFields(b []byte) (f fields, ok bool) {
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return fields{}, false
		}
		_, _, tag := protowire.ConsumeTag(b)
		switch {
		case int(number) >= len(f):
		case kind == protowire.VarintType:
			f[number].number, _ = protowire.ConsumeVarint(b[tag:])
			f[number].present = true
		case kind == protowire.BytesType:
			f[number].bytes, _ = protowire.ConsumeBytes(b[tag:])
		}
		b = b[size:]
	}
	return f, true
}
