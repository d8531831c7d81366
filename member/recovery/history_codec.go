package recovery

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// An encoded History is a sequence of pairs of little-endian u64. Unknown flags and trailing
// bytes belong to later versions and are ignored.
//
//	member, incarnation │ lineage, flags │ commit term, index │ stamp count, disk count │
//	index, value of each stamp │ member, incarnation of each disk │
//	revision floor, 0 (only if Restored)
//
// With flagLineageIndex, the pair (lineage index, 0) follows. With flagStanding, a Standing follows:
//
//	last term, index │ acknowledged term, index │ term, boot │ zero, voter count │
//	member, zero of each voter
const (
	pairBytes     = 16
	fixedPairs    = 4
	standingPairs = 4

	flagStanding     = 1 << 4
	flagReverted     = 1 << 5
	flagLineageIndex = 1 << 6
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
	if h.LineageIndex != 0 {
		flags |= flagLineageIndex
	}
	if h.Standing != nil {
		flags |= flagStanding
	}
	if h.Standing != nil && h.Standing.Reverted {
		flags |= flagReverted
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
	if h.LineageIndex != 0 {
		put(uint64(h.LineageIndex), 0)
	}
	if s := h.Standing; s != nil {
		put(uint64(s.Last.Term), uint64(s.Last.Index))
		put(uint64(s.Acknowledged.Term), uint64(s.Acknowledged.Index))
		put(uint64(s.Term), s.Boot)
		put(0, uint64(len(s.Voters)))
		for _, id := range s.Voters {
			put(uint64(id), 0)
		}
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
		next()
	}
	if flags&flagLineageIndex != 0 && len(b) >= pairBytes {
		h.LineageIndex = raft.Index(next())
		next()
	}
	if flags&flagStanding == 0 {
		return h, nil
	}
	if len(b) < standingPairs*pairBytes {
		return nil, errBadHistory
	}
	s := &Standing{Reverted: flags&flagReverted != 0}
	s.Last = raft.EntryID{Term: raft.Term(next()), Index: raft.Index(next())}
	s.Acknowledged = raft.EntryID{Term: raft.Term(next()), Index: raft.Index(next())}
	s.Term, s.Boot, _ = raft.Term(next()), next(), next()
	voters := next()
	if voters > uint64(len(b)/pairBytes) {
		return nil, errBadHistory
	}
	for range voters {
		s.Voters = append(s.Voters, raft.NodeID(next()))
		next()
	}
	h.Standing = s
	return h, nil
}
