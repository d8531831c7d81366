package state

import (
	"errors"

	"github.com/holdfast-db/holdfast/mvcc"
)

// Errors of a command, in Result.Err. Every replica returns the same error for the same entry. Package
// server/api maps them to etcd's messages and codes.
var (
	// ErrLeaseExists means that the ID of a new lease is already in use.
	ErrLeaseExists = errors.New("state: lease already exists")
	// ErrLeaseTTLTooLarge means that the TTL of a new lease exceeds [LeaseTTLMax].
	ErrLeaseTTLTooLarge = errors.New("state: too large lease TTL")
	// ErrLeaseNotFound means that the lease doesn't exist.
	ErrLeaseNotFound = mvcc.ErrLeaseNotFound
	// ErrStaleTerm means that a leader proposed the revocation of an expired lease in one term, but the command
	// was appended to the log in another. The revocation has no effect, because a newer leader may have extended
	// the lease.
	ErrStaleTerm = errors.New("state: proposed in another term")
	// ErrNoSpace means that a NOSPACE alarm is raised and the command may add data.
	ErrNoSpace = errors.New("state: database space exceeded")
	// ErrCorrupt means that a CORRUPT alarm is raised, which blocks writes to keys and leases.
	ErrCorrupt = errors.New("state: corrupt cluster")
	// ErrMemberNotFound means that an [AlarmRequest] or [MemberAttributesRequest] names a member that doesn't
	// exist.
	ErrMemberNotFound = errors.New("state: member not found")

	// ErrDuplicate means that the request was skipped because it had already been applied. The client
	// receives the result of the first execution.
	ErrDuplicate = errors.New("state: request was applied before")
	// ErrAmbiguous means that the request was skipped because the state can't tell whether it was already applied.
	// The state remembers only the last [WindowSize] requests of each current member, and forgets them when the
	// member restarts or its disk is replaced.
	ErrAmbiguous = errors.New("state: request may have been applied before")
)

// Decoding errors. Entries and snapshots are validated before they are stored or sent, so on a replica
// these errors indicate corruption or a newer format, never a client's mistake.
var (
	// ErrMalformed means that the data is not a valid encoding.
	ErrMalformed = errors.New("state: malformed data")
	// ErrUnknownFormat means that the data has a version, kind or section that this release doesn't know. A
	// newer release probably wrote it.
	ErrUnknownFormat = errors.New("state: unknown format")
	// ErrInvalidBody means that a request fails [CheckBody] and must not be proposed.
	ErrInvalidBody = errors.New("state: invalid request")
)
