package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Members that have applied the same entries must have equal states. A difference indicates faulty
// memory or a bug, and the affected member returns wrong results. Each member therefore records its
// state hash after every entry whose index is a multiple of Config.HashEntries, and the driver
// periodically compares the members' hashes (CompareStates). A member that differs from the majority
// exits (DivergedEvent), and copies a peer's state at its next start.
//
// The hash is a sum that is updated incrementally as commands are applied, so it detects commands that
// had different effects on different members. A bit flip in memory is detected only once a command
// reads the affected data.

// StateHash is the hash of the state after an entry.
type StateHash struct {
	At   raft.EntryID
	Hash uint64
}

// stateHashesMax is the number of hashes that a member keeps, for comparison with members that lag.
const stateHashesMax = 64

// noteHash records the hash of the state after the entry e, if e's index is a multiple of Config.HashEntries. It
// replaces the slice a.hashes instead of modifying it, because other goroutines may be reading the slice.
func (a *Apply) noteHash(e *raft.Entry) {
	if a.cfg.HashEntries == 0 || uint64(e.Index)%uint64(a.cfg.HashEntries) != 0 || a.config.At.Index == 0 {
		// No hash is due, or no configuration entry has been applied yet. Before the first such entry, the member table
		// may legitimately differ between members.
		return
	}
	keep := a.hashes[max(0, len(a.hashes)-stateHashesMax+1):]
	a.hashes = append(slices.Clone(keep), StateHash{At: e.ID(), Hash: a.state.Hash()})
}

// StateHashes returns the most recent state hashes, oldest first. Only the apply actor's goroutine may
// call it, but any goroutine may read the result.
func (a *Apply) StateHashes() []StateHash { return a.hashes }

// Comparison is the outcome of CompareStates.
type Comparison uint8

const (
	// StatesUnknown means that no difference was found, but too few members reported comparable hashes to confirm this
	// member's state.
	StatesUnknown Comparison = iota
	// StatesEqual means that a majority has the same state as this member.
	StatesEqual
	// StatesDiffer means that some member has a different state, and that no state has a majority.
	StatesDiffer
	// StatesDiverged means that a majority agrees on a state that differs from this member's.
	StatesDiverged
)

// String returns the outcome as a word.
func (c Comparison) String() string {
	return [...]string{"unknown", "equal", "different", "outvoted"}[c]
}

// MemberHashes holds the state hashes that one member reports.
type MemberHashes struct {
	Member raft.NodeID
	Hashes []StateHash
	// Copied, if not 0, is the index up to which the member's state was copied from a peer's snapshot and
	// hasn't been confirmed yet (see [MarkCopied]).
	Copied raft.Index
}

// CompareStates compares this member's state hashes with those of other members. The result is based on the newest
// entry at which a majority agrees; voters that didn't respond count toward the size of the cluster. CompareStates
// also returns that entry or, for [StatesDiffer], the newest entry at which the states differ.
func CompareStates(config *raft.Configuration, own MemberHashes, others []MemberHashes) (c Comparison, at raft.EntryID) {
	all := append([]MemberHashes{own}, others...)
	for _, mine := range slices.Backward(own.Hashes) {
		for _, m := range all {
			hash, known := m.after(mine.At)
			if !known {
				continue
			}
			majority := isAuthoritative(config, func(id raft.NodeID, copies bool) bool {
				return slices.ContainsFunc(all, func(m MemberHashes) bool {
					if m.Member != id {
						return false
					}
					h, known := m.after(mine.At)
					return known && h == hash && (copies || m.Copied == 0)
				})
			})
			switch {
			case majority && hash != mine.Hash:
				return StatesDiverged, mine.At
			case majority && c == StatesUnknown:
				return StatesEqual, mine.At
			case majority:
				return c, at // the states agreed here, but differ at a later entry
			case hash != mine.Hash && c == StatesUnknown:
				c, at = StatesDiffer, mine.At
			}
		}
	}
	return c, at
}

// isAuthoritative reports whether enough members have a particular state for it to be considered correct. A state
// copied from a peer's snapshot is not independent evidence, so either a quorum must have the state without having
// copied it, or all voters must have it. The callback reports whether a member has the state, and counts a copied state
// only if its second argument is true.
func isAuthoritative(config *raft.Configuration, have func(id raft.NodeID, copies bool) bool) bool {
	own := config.Quorum(func(id raft.NodeID) bool { return have(id, false) })
	return own || config.Quorum(func(id raft.NodeID) bool { return have(id, true) }) &&
		!slices.ContainsFunc(config.Members, func(m raft.Member) bool { return (m.Voter || m.OldVoter) && !have(m.ID, true) })
}

// after returns the hash of the member's state after an entry.
func (m *MemberHashes) after(at raft.EntryID) (hash uint64, known bool) {
	i := slices.IndexFunc(m.Hashes, func(h StateHash) bool { return h.At == at })
	if i < 0 {
		return 0, false
	}
	return m.Hashes[i].Hash, true
}
