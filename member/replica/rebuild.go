package replica

import (
	"errors"
	"fmt"
	"iter"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
)

// Repairable reports whether err means that [Open] failed only because log entries or a snapshot are corrupt or
// missing. The member still has its term and vote, so it can repair its disk with data from any one peer, without a
// quorum.
func Repairable(err error) bool { return onlyEntriesCorrupt(err) || errors.Is(err, errNoSnapshot) }

// RebuildSnapshot applies entries to the base snapshot in dir, or to the empty state if base is zero. It writes the
// result to dir as a new snapshot, and returns that snapshot's metadata. It fails unless the final applied entry has
// the ID `last`.
func RebuildSnapshot(dir *snapshot.Dir, base, last raft.EntryID, entries iter.Seq[raft.Entry]) (meta raft.SnapshotMeta, err error) {
	var s *state.State
	for e := range entries {
		// Load the base snapshot only once the first entry has arrived. Loading is expensive, and the caller retries
		// for as long as no peer can supply entries.
		if s == nil {
			if s, meta, err = loadBase(dir, base); err != nil {
				return meta, err
			}
		}
		if e.Index != meta.Last.Index+1 || raft.EntryCRC(e) != e.CRC {
			break
		}
		if err := replayEntry(s, &meta, &e); err != nil {
			return meta, err
		}
	}
	if meta.Last != last {
		return meta, fmt.Errorf("replica: entry %d is missing for a snapshot at %v", max(meta.Last.Index, base.Index)+1, last)
	}
	if len(meta.Config.Config.Members) == 0 {
		return meta, fmt.Errorf("replica: the entries up to %v contain no configuration", last)
	}
	return meta, storeSnapshot(dir, s, meta)
}

func loadBase(dir *snapshot.Dir, base raft.EntryID) (*state.State, raft.SnapshotMeta, error) {
	if base.Index == 0 {
		return state.New(state.Options{}), raft.SnapshotMeta{}, nil
	}
	return loadState(dir, base, nil, salvageOptions)
}

// replayEntry applies the entry e to the state s outside a running member, and updates meta to describe the resulting
// state.
func replayEntry(s *state.State, meta *raft.SnapshotMeta, e *raft.Entry) error {
	meta.Last, meta.Stamps = e.ID(), meta.Stamps.With(e)
	if e.Type != raft.EntryConfig {
		return s.Apply(uint64(e.Index), uint64(e.Term), commandsOf(e), noReply)
	}
	config, err := raft.DecodeConfiguration(e.Data)
	if err != nil {
		return err
	}
	meta.Config = raft.ConfigAt{At: e.ID(), Config: config}
	return s.ApplyConfig(uint64(e.Index), uint64(e.Term), membershipAt(e.Index, config), noReply)
}

// Replay applies the committed entry e to the state s outside a running member. It invokes the callback for each of
// the entry's commands, as [state.State.Replay] does.
func Replay(s *state.State, e *raft.Entry, after func(*state.Encoded, *state.Result)) error {
	if e.Type == raft.EntryCommand {
		return s.Replay(uint64(e.Index), uint64(e.Term), e.Data, after)
	}
	return replayEntry(s, &raft.SnapshotMeta{}, e)
}
