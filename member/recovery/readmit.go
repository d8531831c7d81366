package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
)

// Readmission is the request of a member that has lost durable state to rejoin with a new disk.
type Readmission struct {
	Member      uint64 `json:"member"`
	Incarnation uint64 `json:"incarnation"` // the ID of the new disk
	Learner     bool   `json:"learner,omitempty"`
}

// CheckAddress returns nil if the request comes from the process at its member's listed address. fetch dials a
// URL, and returns the Waiting.Readmission of the process there. A process with the same settings on another machine
// must not take the member's place.
func (r Readmission) CheckAddress(members []state.Member, fetch func(url string) (Readmission, error)) error {
	i := slices.IndexFunc(members, func(m state.Member) bool { return m.ID == r.Member })
	if i < 0 {
		return ErrNotListed
	}
	urls := members[i].PeerURLs
	failure := fmt.Errorf("%w: it is not the process that responds at %s", ErrElsewhere, strings.Join(urls, ","))
	for _, u := range urls {
		there, err := fetch(u)
		if err == nil && there == r {
			return nil
		}
		failure = errors.Join(failure, err)
	}
	return failure
}

// Readmit executes a peer's request to rejoin with a new disk. It runs on a working member.
// The callback must submit the given membership change and wait for the result. When Readmit returns nil, the
// cluster's configuration lists the peer with its new disk.
func Readmit(asked Readmission, change func(replica.MemberChange) error) error {
	for {
		err := change(replica.MemberChange{
			Op: replica.ReadmitMember, ID: raft.NodeID(asked.Member), Incarnation: raft.Incarnation(asked.Incarnation), Learner: asked.Learner,
		})
		switch {
		case err == nil: // a readmission consists of several membership changes; submit the next one
		case errors.Is(err, replica.ErrMemberExists):
			return nil
		case errors.Is(err, replica.ErrMemberNotFound):
			return ErrNotListed
		case errors.Is(err, replica.ErrMemberRuns):
			return fmt.Errorf("%w: the leader is still in contact with another process that has this member ID", ErrElsewhere)
		default:
			return err
		}
	}
}
