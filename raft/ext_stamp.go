package raft

import (
	"encoding/binary"
	"slices"
)

// A Stamp is a random value in a log entry that identifies the leader that wrote the entry. Log
// Matching (Raft §5.3) assumes one leader per term, but members whose disks were rolled back can
// elect a second leader for the same term. Once a cluster has a [Lineage], each leader therefore
// puts a stamp in the first entry of its term. The lineage ID serves as the first stamp. Two logs
// with the same stamps up to an index were written by the same leaders, and are identical up to
// that index.
type Stamp struct {
	Index Index
	Value uint64
}

// Stamps lists a log's stamps (see [Stamp]) in index order, including those of compacted entries. If the first
// element has Value 0, older stamps were discarded, and the stamps up to that element's index are unknown. A
// list is immutable, so it may be shared.
type Stamps []Stamp

// stampsMax bounds the length of a Stamps list, and thus the number of terms over which two logs
// can be compared.
const stampsMax = 256

// stampOf returns the value of the [Stamp] that the entry e carries, or 0 if it carries none. A stamp is
// stored in a leader's no-op entry, or in the configuration entry that introduced the cluster's [Lineage].
func stampOf(e *Entry) uint64 {
	switch {
	case e.Type == EntryNoop && len(e.Data) == 8:
		return binary.LittleEndian.Uint64(e.Data)
	case e.Type == EntryConfig:
		if c, err := DecodeConfiguration(e.Data); err == nil && c.Lineage.Index == e.Index {
			return c.Lineage.ID
		}
	}
	return 0
}

// termStamp returns the payload of a new leader's no-op entry: a random non-zero value that identifies this
// leader (see [Stamp]). It returns nil if the cluster has no [Lineage] yet, and in the term that begins the lineage,
// whose ID is that term's stamp.
func (n *Node) termStamp() []byte {
	if active := n.configs.active(); active.Config.Lineage.ID == 0 || active.At.Term == n.term {
		return nil
	}
	return binary.LittleEndian.AppendUint64(nil, n.identity.ids.Uint64()|1)
}

// With returns s extended by the [Stamp] that the newly appended entry e carries, or s itself if e carries
// none. It does not modify s.
func (s Stamps) With(e *Entry) Stamps {
	if value := stampOf(e); value != 0 {
		return append(slices.Clip(s), Stamp{e.Index, value}).Newest(stampsMax)
	}
	return s
}

// Newest returns the last `limit` stamps of s, or all of s if it is shorter. If it discards stamps, it sets the
// first remaining Value to 0, which marks the stamps up to that index as unknown.
func (s Stamps) Newest(limit int) Stamps {
	if len(s) <= limit {
		return s
	}
	s = slices.Clone(s[len(s)-limit:])
	s[0].Value = 0
	return s
}

// UpTo returns the stamps of the log's prefix that ends at index i.
func (s Stamps) UpTo(i Index) Stamps {
	if i > 0 && s.unknownTo() > i {
		return Stamps{{Index: i}}
	}
	return s[:s.count(i)]
}

// Differ reports whether the [Stamp] lists of two logs prove that different leaders wrote those logs at or
// below index i. Both logs must reach index i.
func (s Stamps) Differ(other Stamps, i Index) bool {
	unknown := max(s.unknownTo(), other.unknownTo())
	return unknown < i && !slices.Equal(s[s.count(unknown):s.count(i)], other[other.count(unknown):other.count(i)])
}

// at returns the value of the last [Stamp] at or before log index i, or 0 if there is none. The second result
// is false if the stamps for that part of the log have been discarded.
func (s Stamps) at(i Index) (value uint64, known bool) {
	if k := s.count(i); k > 0 {
		value = s[k-1].Value
	}
	return value, value != 0 || s.unknownTo() == 0
}

// count returns the number of stamps at or below log index i.
func (s Stamps) count(i Index) int {
	k := len(s)
	for k > 0 && s[k-1].Index > i {
		k--
	}
	return k
}

func (s Stamps) unknownTo() Index {
	if len(s) > 0 && s[0].Value == 0 {
		return s[0].Index
	}
	return 0
}

// valid reports whether the list could belong to a log with the given last index.
func (s Stamps) valid(last Index) bool {
	before := Index(0)
	for k, stamp := range s {
		if stamp.Index <= before || k > 0 && stamp.Value == 0 {
			return false
		}
		before = stamp.Index
	}
	return before <= last && len(s) <= stampsMax
}
