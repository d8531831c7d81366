package mvcc

import (
	"fmt"
	"math"
)

// Raise skips revisions and compacts at the last of them. Whatever clients have seen of
// another history then lies below, and their watches learn that they have to read again.
// It is for a store that begins a new cluster, before any client uses it.
func (s *Store) Raise(by int64) error {
	if by <= 0 || by > math.MaxInt64/2-s.rev {
		return fmt.Errorf("mvcc: revision %d can't be raised by %d", s.rev, by)
	}
	s.rev += by
	s.raised = s.rev
	return s.Compact(s.rev)
}
