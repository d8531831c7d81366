package state

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/auth"
)

// RequestID identifies a client's request for ever: by the member that took it,
// that member's incarnation, its boot and a sequence number. State has a window
// of them for each member, so a command that the network duplicated applies
// once.
type RequestID struct {
	Member      uint64
	Incarnation uint64
	Boot        uint64
	Seq         uint64 // from 1; 0: an internal command, which gets no reply
}

// Command is a client's request in the log.
type Command struct {
	ID RequestID
	// Term is the proposer's: a lease revocation by a deposed leader has no
	// effect.
	Term uint64
	// Caller is the user that made the request. Its permission is checked when
	// the command is applied.
	Caller auth.Caller
	Body   Body
}

// Body is one of the request types below or mvcc's *PutRequest,
// *DeleteRangeRequest, *TxnRequest, or an auth.Change. A body is encoded once,
// on the caller's goroutine (AppendBody), before the core gets it.
type Body any

// CompactRequest removes the history below Revision.
type CompactRequest struct {
	Revision int64
}

// LeaseGrantRequest creates a lease. ID was chosen before proposing, and isn't
// 0.
type LeaseGrantRequest struct {
	ID  int64
	TTL int64 // seconds, already raised to the minimum
}

// LeaseRevokeRequest ends a lease and deletes its keys in one revision. Expired
// marks a revocation by the leader itself, which has no effect if Command.Term
// is stale.
type LeaseRevokeRequest struct {
	ID      int64
	Expired bool
}

// LeaseCheckpointRequest records remaining TTLs (seconds), as the leader
// counted them when it had applied all entries up to AsOf, or takes them back.
type LeaseCheckpointRequest struct {
	AsOf        uint64
	Checkpoints []LeaseCheckpoint
}

// LeaseCheckpoint is one lease's remaining TTL in seconds. 0 takes back a
// checkpoint that was recorded, or that is on its way.
type LeaseCheckpoint struct {
	ID, Remaining int64
}

// AlarmKind has etcd's numbers.
type AlarmKind uint8

const (
	AlarmNone AlarmKind = iota
	AlarmNoSpace
	AlarmCorrupt
	// AlarmConflict records that a member holds committed entries which contradict the
	// cluster's. It refuses no command. Only a cluster with a lineage may raise it.
	AlarmConflict
)

// String returns etcd's name of the kind.
func (k AlarmKind) String() string {
	switch k {
	case AlarmNone:
		return "NONE"
	case AlarmNoSpace:
		return "NOSPACE"
	case AlarmCorrupt, AlarmConflict:
		return "CORRUPT"
	}
	return fmt.Sprintf("AlarmKind(%d)", uint8(k))
}

// AlarmRequest raises (Activate) or disarms an alarm of a member.
type AlarmRequest struct {
	Activate bool
	Member   uint64
	Kind     AlarmKind
}

// MemberAttributesRequest publishes a member's name and client URLs.
type MemberAttributesRequest struct {
	Member     uint64
	Name       string
	ClientURLs []string
}

// Result is the result of a command, the same on every replica.
type Result struct {
	// Err is one of mvcc's or state's sentinel errors, or nil.
	Err error
	// Revision is the store's after the command.
	Revision int64
	// At most one of these is set, by the kind of the body.
	Put    *mvcc.PutResult
	Delete *mvcc.DeleteRangeResult
	Txn    *mvcc.TxnResult
	Lease  *LeaseGrantRequest // as granted
	Alarms []Alarm
	// Members is set after a configuration change.
	Members []Member
	// Token is set after a LoginRequest.
	Token string
}

// Alarm is a raised alarm.
type Alarm struct {
	Member uint64
	Kind   AlarmKind
}

// Member is a row of the member table: raft's configuration joined with the
// attributes that members publish.
type Member struct {
	ID         uint64
	Name       string
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}
