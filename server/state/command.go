package state

import (
	"fmt"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/auth"
)

// RequestID uniquely identifies a client request. It consists of the ID of the member that received the
// request, that member's incarnation (disk ID) and boot number, and a sequence number. [State] tracks
// each member's recently applied IDs, so that a duplicated command is applied only once.
type RequestID struct {
	Member      uint64
	Incarnation uint64
	Boot        uint64
	Seq         uint64 // starts at 1; 0 marks an internal command, which gets no reply
}

// Command is a client's request in the log.
type Command struct {
	ID RequestID
	// Term is the term in which the command was proposed. It lets the state machine ignore a lease
	// expiration from a deposed leader.
	Term uint64
	// Caller is the user that made the request. Its permission is checked when
	// the command is applied.
	Caller auth.Caller
	Body   Body
}

// Body is a command's request: one of this package's request types, an *mvcc.PutRequest,
// *mvcc.DeleteRangeRequest or *mvcc.TxnRequest, or an auth.Change. The caller encodes it with
// [AppendBody] before submitting it.
type Body any

// CompactRequest removes the history below Revision.
type CompactRequest struct {
	Revision int64
}

// LeaseGrantRequest creates a lease. The proposer chooses the ID, which must not be 0.
type LeaseGrantRequest struct {
	ID  int64
	TTL int64 // in seconds; the proposer has already applied the minimum TTL
}

// LeaseRevokeRequest revokes a lease and deletes its keys in one revision. Expired means that the
// leader proposed the revocation because the lease expired. Such a revocation has no effect unless
// Command.Term equals the term of its entry.
type LeaseRevokeRequest struct {
	ID      int64
	Expired bool
}

// LeaseCheckpointRequest records or clears the remaining TTLs of leases. AsOf is the leader's applied
// index when it computed the TTLs.
type LeaseCheckpointRequest struct {
	AsOf        uint64
	Checkpoints []LeaseCheckpoint
}

// LeaseCheckpoint is one lease's remaining TTL in seconds. A value of 0 clears the lease's checkpoint
// and invalidates any checkpoint that is still in flight.
type LeaseCheckpoint struct {
	ID, Remaining int64
}

// AlarmKind is the type of an alarm. The values that etcd also has are numbered as in etcd.
type AlarmKind uint8

const (
	AlarmNone AlarmKind = iota
	AlarmNoSpace
	AlarmCorrupt
	// AlarmConflict records that a member holds committed entries that contradict the cluster's log. It
	// blocks no command. It may be raised only in a cluster that has a history ID (raft.Lineage).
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

// Member is a row of the member table: raft's configuration joined with the
// attributes that members publish.
type Member struct {
	ID         uint64
	Name       string
	PeerURLs   []string
	ClientURLs []string
	Learner    bool
}
