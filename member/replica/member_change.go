package replica

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// MemberOp is the operation of a [MemberChange].
type MemberOp uint8

const (
	// AddMember adds a new member. A voter is first added as a learner, and is promoted automatically once
	// it has caught up (raft.Member.Joining). Until then it doesn't count toward the quorum, so a member
	// that is never started can't make the cluster unavailable.
	AddMember MemberOp = iota + 1
	// RemoveMember removes a member, which may be the leader.
	RemoveMember
	// UpdateMember replaces a member's peer URLs.
	UpdateMember
	// PromoteMember makes a learner a voter. The learner must have caught up.
	PromoteMember
	// ReadmitMember lets a member that has lost its durable state rejoin under its ID (readmit.go).
	ReadmitMember
	// RaiseFormat raises the cluster's format, provided that every member reads the new format (format.go). It has no ID.
	RaiseFormat
)

// MemberChange is the body of a [ChangeMember] request. The leader validates it against the active
// configuration at the moment of proposal, so the checks still hold when the change takes effect.
type MemberChange struct {
	Op   MemberOp
	ID   raft.NodeID
	URLs []string // for AddMember and UpdateMember; must not contain commas
	// Learner makes AddMember add a learner instead of a voter. The change fails if the cluster would then have more
	// than LearnersMax learners. For ReadmitMember, Learner means that the member is not promoted to a voter after it
	// has caught up.
	Learner     bool
	LearnersMax uint64
	// Incarnation is the ID of the member's new disk, for ReadmitMember.
	Incarnation raft.Incarnation
	// Format is the new format, for RaiseFormat. A cluster with a higher format keeps that format.
	Format raft.Format
}

// Errors of a [MemberChange]. The change has not taken effect.
var (
	ErrMemberExists    = errors.New("replica: member ID already exists")
	ErrMemberNotFound  = errors.New("replica: member not found")
	ErrPeerURLExists   = errors.New("replica: peer URL already exists")
	ErrNotLearner      = errors.New("replica: member is not a learner")
	ErrLearnerNotReady = errors.New("replica: learner is not in sync with the leader")
	ErrTooManyLearners = errors.New("replica: too many learners")
	ErrBadMemberChange = errors.New("replica: malformed membership change")
	// ErrMemberRuns refuses the readmission of a running member, and the removal of a voter that the quorum needs.
	ErrMemberRuns     = errors.New("replica: the member is running")
	errVotersAwaited  = errors.New("replica: membership change waits for responses of the voters")
	errRepeatedChange = errors.New("replica: membership change is already in progress")
)

// MemberURLsBytesMax bounds the length of a member's comma-separated peer URLs, which the member sends
// in the handshake of each connection.
const MemberURLsBytesMax = transport.HelloURLsBytesMax

const memberChangeLearner byte = 1

// AppendMemberChange encodes a change for Request.Body and for the wire:
//
//	op u8 | flags u8 (1: learner) | id fixed64 | learners max uvarint | count uvarint | URL: length uvarint, bytes; …
//	for ReadmitMember only: incarnation fixed64
//	for RaiseFormat only: format u8
func AppendMemberChange(dst []byte, m MemberChange) []byte {
	var flags byte
	if m.Learner {
		flags |= memberChangeLearner
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, byte(m.Op), flags), uint64(m.ID))
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, m.LearnersMax), uint64(len(m.URLs)))
	for _, u := range m.URLs {
		dst = append(binary.AppendUvarint(dst, uint64(len(u))), u...)
	}
	if m.Op == ReadmitMember {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Incarnation))
	}
	if m.Op == RaiseFormat {
		dst = append(dst, byte(m.Format))
	}
	return dst
}

// DecodeMemberChange decodes the output of [AppendMemberChange]. Errors wrap [ErrBadMemberChange].
func DecodeMemberChange(b []byte) (m MemberChange, err error) {
	r := &payloadReader{rest: b}
	m.Op = MemberOp(r.byte())
	flags := r.byte()
	m.ID = raft.NodeID(r.fixed64())
	m.Learner = flags&memberChangeLearner != 0
	m.LearnersMax = r.uvarint()
	for range r.count() {
		m.URLs = append(m.URLs, string(r.bytes(r.uvarint())))
	}
	if m.Op == ReadmitMember {
		m.Incarnation = raft.Incarnation(r.fixed64())
	}
	if m.Op == RaiseFormat {
		m.Format = raft.Format(r.byte())
	}
	if r.end() != nil || flags&^memberChangeLearner != 0 || !m.wellFormed() {
		return MemberChange{}, ErrBadMemberChange
	}
	return m, nil
}

// wellFormed reports whether the fields are valid for the operation, regardless of the configuration.
func (m *MemberChange) wellFormed() bool {
	for _, u := range m.URLs {
		if u == "" || strings.Contains(u, ",") {
			return false
		}
	}
	if m.Op == RaiseFormat {
		return m.Format != 0 && m.ID == 0 && len(m.URLs) == 0 && !m.Learner
	}
	wantsURLs := m.Op == AddMember || m.Op == UpdateMember
	return m.ID != 0 && m.Op >= AddMember && m.Op <= ReadmitMember && (m.Op == ReadmitMember) == (m.Incarnation != 0) &&
		wantsURLs == (len(m.URLs) > 0) && (!m.Learner || m.Op == AddMember || m.Op == ReadmitMember) &&
		len(strings.Join(m.URLs, ",")) <= MemberURLsBytesMax
}

// toConfigChange validates m against the active configuration and converts it to a Raft configuration
// change. The checks and their order are the same as in etcd.
func (m *MemberChange) toConfigChange(config *raft.Configuration) (raft.ConfigChange, error) {
	if m.Op == RaiseFormat {
		return raft.ConfigChange{Format: recordedFormat(m.Format)}, nil
	}
	row, found := config.Find(m.ID)
	if m.Op != AddMember && !found {
		return raft.ConfigChange{}, ErrMemberNotFound
	}
	switch m.Op {
	case AddMember:
		if found {
			return raft.ConfigChange{}, ErrMemberExists
		}
		row = raft.Member{ID: m.ID, Joining: !m.Learner, Address: strings.Join(m.URLs, ",")}
	case RemoveMember:
		return raft.ConfigChange{Remove: []raft.NodeID{m.ID}}, nil
	case UpdateMember:
		row.Address = strings.Join(m.URLs, ",")
	case PromoteMember:
		if !row.Learner() || row.Joining {
			return raft.ConfigChange{}, ErrNotLearner
		}
		row.Voter = true
	}
	if m.urlTaken(config) {
		return raft.ConfigChange{}, ErrPeerURLExists
	}
	if m.Learner && learners(config)+1 > m.LearnersMax {
		return raft.ConfigChange{}, ErrTooManyLearners
	}
	return raft.ConfigChange{Set: []raft.Member{row}}, nil
}

// configFits reports whether every configuration that results from the change, including an intermediate joint
// configuration, is small enough to be stored in the WAL. A change that doesn't enlarge the configuration always
// passes, because such a change may be needed to shrink an oversized configuration.
func configFits(config *raft.Configuration, change *raft.ConfigChange) bool {
	longest := config.Clone() // keeps the members to be removed, as a joint configuration does
	for _, m := range change.Set {
		i := slices.IndexFunc(longest.Members, func(old raft.Member) bool { return old.ID == m.ID })
		if i < 0 {
			longest.Members = append(longest.Members, m)
			continue
		}
		longest.Members[i] = m
	}
	grows := len(raft.AppendConfiguration(nil, longest)) > len(raft.AppendConfiguration(nil, *config))
	return !grows || wal.ConfigurationFits(longest)
}

// urlTaken reports whether another member already has one of m's URLs.
func (m *MemberChange) urlTaken(config *raft.Configuration) bool {
	return slices.ContainsFunc(config.Members, func(other raft.Member) bool {
		return other.ID != m.ID && slices.ContainsFunc(splitURLs(other.Address), func(u string) bool {
			return slices.Contains(m.URLs, u)
		})
	})
}

func learners(config *raft.Configuration) (n uint64) {
	for _, m := range config.Members {
		if m.Learner() && !m.Joining {
			n++
		}
	}
	return n
}
