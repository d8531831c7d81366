package state

import (
	"fmt"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/mvcc"
)

// RequestID uniquely identifies a client request. [State] tracks each member's recently applied IDs, so that a
// command that is in the log twice is applied only once.
type RequestID struct {
	Member      uint64 // the member that received the request
	Incarnation uint64 // identifies the member's disk; changes if the disk is replaced
	Boot        uint64 // counts the member's starts
	Seq         uint64 // rises with each request of a process; 0 marks an internal command, which gets no reply
}

// Command is a client's request in the log.
type Command struct {
	ID RequestID
	// Term is the Raft term in which the command was proposed. It lets the state machine ignore a lease expiration
	// that was decided by a leader that has since been replaced.
	Term uint64
	// Caller is the user that made the request. Its permission is checked when
	// the command is applied.
	Caller auth.Caller
	Body   Body
}

// Body is a command's request: one of this package's request types, an *mvcc.PutRequest, *mvcc.DeleteRangeRequest
// or *mvcc.TxnRequest, or an auth.Change. A body is encoded with [AppendBody] before it is proposed.
type Body any

// CompactRequest removes the history below Revision.
type CompactRequest struct {
	Revision int64
}

// LeaseGrantRequest creates a lease. The proposer chooses the ID, which must not be 0.
type LeaseGrantRequest struct {
	ID  int64
	TTL int64 // in seconds; the proposer has already raised a smaller TTL to the minimum
}

// LeaseRevokeRequest revokes a lease and deletes its keys in one revision. Expired means that the leader proposed
// the revocation because the lease expired. Such a revocation has no effect unless Command.Term equals the term of
// the log entry that contains it, because a newer leader may have extended the lease.
type LeaseRevokeRequest struct {
	ID      int64
	Expired bool
}

// LeaseCheckpointRequest records the remaining TTLs of leases (checkpoints), so that a new leader doesn't restart
// the leases with their full TTLs. It can also clear checkpoints. AsOf is the leader's applied log index when it
// computed the TTLs. A TTL is ignored if its lease was granted or renewed after that index.
type LeaseCheckpointRequest struct {
	AsOf        uint64
	Checkpoints []LeaseCheckpoint
}

// LeaseCheckpoint holds one lease's remaining TTL in seconds. A Remaining of 0 records a renewal: it clears the
// stored checkpoint, and invalidates any checkpoint that was computed earlier but hasn't been applied yet.
type LeaseCheckpoint struct {
	ID, Remaining int64
}

// AlarmKind is the type of an alarm. Kinds that exist in etcd have etcd's numeric values.
type AlarmKind uint8

const (
	AlarmNone AlarmKind = iota
	AlarmNoSpace
	AlarmCorrupt
	// AlarmConflict records that a member holds committed entries that contradict the cluster's log. This alarm
	// blocks no command. It may be raised only in a cluster that has a lineage, the ID that distinguishes the
	// histories of otherwise identical clusters (raft.Lineage).
	AlarmConflict
)

// String returns etcd's name for the kind.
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

// MemberAttributesRequest records a member's name and client URLs in the replicated member table, so that every
// member can list them.
type MemberAttributesRequest struct {
	Member     uint64
	Name       string
	ClientURLs []string
}

// Result is the result of a command, the same on every replica.
type Result struct {
	// Err is nil, or an error of package mvcc, auth or state.
	Err error
	// Revision is the store's revision after the command.
	Revision int64
	// At most one of the following fields is set, depending on the type of the body.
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

// Member describes one member of the cluster. ID, PeerURLs and Learner come from Raft's configuration. Name and
// ClientURLs are announced by the member itself, with a [MemberAttributesRequest].
type Member struct {
	ID         uint64
	Name       string
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}
