package mvcc

import (
	"fmt"
	"math"
)

// Raise increases the revision by the given amount, and compacts the store at the new revision.
// Revisions that clients saw in an earlier cluster are then compacted, which forces their watches to
// fail and the clients to read again. Call it only on the store of a new cluster, before any client
// uses it.
func (s *Store) Raise(by int64) error {
	if by <= 0 || by > math.MaxInt64/2-s.rev {
		return fmt.Errorf("mvcc: revision %d can't be raised by %d", s.rev, by)
	}
	s.rev += by
	s.raised = s.rev
	return s.Compact(s.rev)
}
