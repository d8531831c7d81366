package state

import "github.com/holdfast-db/holdfast/member/internal/statehash"

// Hash returns a hash of the whole replicated state: keys and their history, leases and their keys, users, roles,
// alarms, current and removed members, and each member's record of applied requests (its deduplication window).
// Replicas at the same applied index have the same hash, however much memory compaction has freed on each. Hash
// takes about 20 microseconds per member to scan the windows; the hashes of the large tables are maintained
// incrementally.
func (s *State) Hash() uint64 {
	h := statehash.Sum(s.store.Hash()).Add(s.auth.Hash())
	h = s.leases.hash(h)
	for _, a := range s.alarms {
		h = h.Add(a.Member).Add(uint64(a.Kind))
	}
	if s.members.known {
		h = h.Add(1)
	}
	for _, m := range s.members.rows {
		h = m.hash(h)
	}
	for _, id := range s.members.removed {
		h = h.Add(id)
	}
	return uint64(h)
}
