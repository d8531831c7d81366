package recovery

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// An encoded History is a sequence of pairs of little-endian u64. Unknown flags and trailing
// bytes belong to other releases and are ignored.
//
//	member, incarnation │ lineage, flags │ commit term, index │ stamp count, disk count │
//	index, value of each stamp │ member, incarnation of each disk │
//	revision floor, 0 (only if Restored)
//
// Bits 4 to 6 of the flags are retired, and must not be reused.
const (
	pairBytes  = 16
	fixedPairs = 4
)

var errBadHistory = errors.New("malformed history summary")

// flags returns pointers to h's boolean fields, in the order of their bits in the encoded flags, lowest bit first.
func (h *History) flags() []*bool { return []*bool{&h.Established, &h.Forced, &h.Restored, &h.Halted} }

// Encode returns the History in the format of transport.Hello.History. A nil History is encoded as "".
func (h *History) Encode() string {
	if h == nil {
		return ""
	}
	b := make([]byte, 0, pairBytes*(fixedPairs+len(h.Stamps)+len(h.Bound)))
	put := func(x, y uint64) { b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, x), y) }
	var flags uint64
	for bit, set := range h.flags() {
		if *set {
			flags |= 1 << bit
		}
	}
	put(uint64(h.Disk.Member), uint64(h.Disk.Incarnation))
	put(h.Lineage, flags)
	put(uint64(h.Commit.Term), uint64(h.Commit.Index))
	put(uint64(len(h.Stamps)), uint64(len(h.Bound)))
	for _, s := range h.Stamps {
		put(uint64(s.Index), s.Value)
	}
	for _, d := range h.Bound {
		put(uint64(d.Member), uint64(d.Incarnation))
	}
	if h.Restored {
		put(h.RevisionFloor, 0)
	}
	return string(b)
}

// DecodeHistory is the inverse of Encode.
func DecodeHistory(encoded string) (*History, error) {
	b := []byte(encoded)
	if len(b) == 0 {
		return nil, nil
	}
	if len(b) < fixedPairs*pairBytes {
		return nil, errBadHistory
	}
	next := func() (v uint64) {
		v, b = binary.LittleEndian.Uint64(b), b[8:]
		return v
	}
	h := &History{Disk: Disk{raft.NodeID(next()), raft.Incarnation(next())}, Lineage: next()}
	flags := next()
	for bit, set := range h.flags() {
		*set = flags&(1<<bit) != 0
	}
	h.Commit = raft.EntryID{Term: raft.Term(next()), Index: raft.Index(next())}
	stamps, disks := next(), next()
	if pairs := uint64(len(b) / pairBytes); stamps > pairs || disks > pairs-stamps {
		return nil, errBadHistory
	}
	h.Stamps, h.Bound = slices.Grow(h.Stamps, int(stamps)), slices.Grow(h.Bound, int(disks))
	for range stamps {
		h.Stamps = append(h.Stamps, raft.Stamp{Index: raft.Index(next()), Value: next()})
	}
	for range disks {
		h.Bound = append(h.Bound, Disk{raft.NodeID(next()), raft.Incarnation(next())})
	}
	if h.Restored && len(b) >= pairBytes {
		h.RevisionFloor = next()
	}
	return h, nil
}
