package mvcc

import (
	"fmt"
	"math"
)

// Raise increases the revision by the given amount, and compacts the store at the new revision. It is meant for a
// store that was restored from a backup: the revisions that clients saw in the earlier cluster then count as
// compacted, which makes their watches fail and forces the clients to read again. Call Raise only on the store of
// a new cluster, before any client uses the store.
func (s *Store) Raise(by int64) error {
	if by <= 0 || by > math.MaxInt64/2-s.rev {
		return fmt.Errorf("mvcc: revision %d can't be raised by %d", s.rev, by)
	}
	s.rev += by
	s.raised = s.rev
	if s.timedSince != (TimeMark{}) { // the new revision has no time yet
		s.timedSince = TimeMark{Revision: s.rev}
	}
	return s.Compact(s.rev)
}
