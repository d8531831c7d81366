package replica

import (
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// Members that have applied the same entries have equal states. If one hasn't, its memory
// or this program has failed, and it answers falsely. So each remembers the hash of its
// state after every entry whose index is a multiple of Config.HashEntries, and the driver
// compares the members' from time to time (CompareStates). A member that differs from a
// majority ends, and gets the others' state at its next start (OutvotedEvent).
//
// The hash is a sum that is kept up to date as commands run. So it tells when commands had
// another effect here than elsewhere. A bit that flips in memory is found once a command
// reads it.

// StateHash is the hash of the state after an entry.
type StateHash struct {
	At   raft.EntryID
	Hash uint64
}

// stateHashesMax is how many a member remembers: another one may be behind.
const stateHashesMax = 64

// noteHash remembers the hash after an entry, if it is due. The list is replaced, never
// changed: others may read it.
func (a *Apply) noteHash(e *raft.Entry) {
	if a.cfg.HashEntries == 0 || uint64(e.Index)%uint64(a.cfg.HashEntries) != 0 || a.config.At.Index == 0 {
		return // before the first configuration a member's list of members is its own
	}
	keep := a.hashes[max(0, len(a.hashes)-stateHashesMax+1):]
	a.hashes = append(slices.Clone(keep), StateHash{At: e.ID(), Hash: a.state.Hash()})
}

// StateHashes returns the newest hashes of the state, oldest first. Only the apply actor's
// goroutine may call it; others may read the list.
func (a *Apply) StateHashes() []StateHash { return a.hashes }

// Comparison is the outcome of CompareStates.
type Comparison uint8

const (
	// StatesUnknown: too few members tell their state at an entry that this one remembers.
	StatesUnknown Comparison = iota
	// StatesEqual: a majority has this member's state.
	StatesEqual
	// StatesDiffer: some member has another state, and no majority says which one is right.
	StatesDiffer
	// StatesOutvoted: a majority has one state, and this member has another.
	StatesOutvoted
)

// String prints the outcome as a word.
func (c Comparison) String() string {
	return [...]string{"unknown", "equal", "different", "outvoted"}[c]
}

// MemberHashes are the hashes that a member tells.
type MemberHashes struct {
	Member raft.NodeID
	Hashes []StateHash
	// Copied, if not 0: up to this entry the state is another member's, and not confirmed yet.
	Copied raft.Index
}

// CompareStates compares what a member remembers of its own state with what others do. It
// goes by the newest entry at which a majority of all voters has one state, whether or not
// they answer. at is that entry, or the newest one at which states differ.
func CompareStates(config *raft.Configuration, own MemberHashes, others []MemberHashes) (c Comparison, at raft.EntryID) {
	all := append([]MemberHashes{own}, others...)
	for _, mine := range slices.Backward(own.Hashes) {
		for _, m := range all {
			hash, known := m.after(mine.At)
			if !known {
				continue
			}
			majority := decides(config, func(id raft.NodeID, copies bool) bool {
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
				return StatesOutvoted, mine.At
			case majority && c == StatesUnknown:
				return StatesEqual, mine.At
			case majority:
				return c, at // they have come to differ since
			case hash != mine.Hash && c == StatesUnknown:
				c, at = StatesDiffer, mine.At
			}
		}
	}
	return c, at
}

// decides reports whether the members that have a state are enough to call it the right one.
// A copied state is no second opinion, so it counts only if all voters have the same.
func decides(config *raft.Configuration, have func(id raft.NodeID, copies bool) bool) bool {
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
