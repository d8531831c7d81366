package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
)

// ErrNotMember means that the configuration in the data directory doesn't include this member.
var ErrNotMember = errors.New("replica: the data directory belongs to a member that was removed, or that has not joined its cluster yet")

// StandAlone turns a member's data directory into a single-member cluster, for an operator who has
// permanently lost the majority (etcd's --force-new-cluster). It appends a configuration that contains
// only this member, as the leader of a new term would, and closes the WAL. At the next [Open], the
// member is the only voter. StandAlone returns the members that it removed, if any.
//
// The member keeps its identity and its whole log, including entries that it doesn't know to be
// committed, because the lost majority may have acknowledged them. With Config.Lineages, the member
// starts a new [raft.Lineage], so it exchanges no messages with the removed members.
func StandAlone(cfg Config) (left []raft.Member, err error) {
	r, err := Open(cfg)
	if err != nil {
		return nil, err
	}
	left, err = r.standAlone()
	return left, errors.Join(err, r.Close())
}

func (r *Replica) standAlone() (left []raft.Member, err error) {
	active := r.Core.node.Status().Config.Config
	self, ok := active.Find(r.Core.cfg.Member)
	if !ok {
		return nil, fmt.Errorf("%w: %s", ErrNotMember, r.Core.cfg.Dir)
	}
	if len(active.Members) == 1 && self.Voter && !active.Joint() && !r.Core.cfg.Lineages {
		return nil, nil
	}
	for _, m := range active.Members {
		if m.ID != self.ID {
			left = append(left, m)
		}
	}
	alone := raft.Configuration{Members: []raft.Member{{ID: self.ID, Incarnation: self.Incarnation, Address: self.Address, Voter: true}}}
	alone.Format = active.Format
	if !r.Core.cfg.Lineages && active.Lineage.ID == 0 {
		return left, r.Log.wal.Append(r.newTermWrite(alone))
	}
	alone.Members[0].Incarnation = r.recovered.Incarnation
	alone.Lineage = raft.Lineage{ID: r.Core.cfg.Rand.Uint64() | 1, Index: r.recovered.Last + 1, Origin: raft.Forced}
	// The removed voters may have issued revisions that this log lacks, so raise the store's revision to RevisionFloor.
	// A restored cluster that has had no leader yet still has to raise its revision too.
	dropsVoter := slices.ContainsFunc(left, func(m raft.Member) bool { return m.Voter || m.OldVoter })
	if dropsVoter || active.Lineage.ID == 0 && active.Lineage.Origin == raft.Restored {
		alone.Lineage.RevisionFloor = max(active.Lineage.RevisionFloor, uint64(max(r.Core.cfg.RevisionFloor, 0)))
	}
	write := r.newTermWrite(alone)
	// Mark the entry as committed, so that the new lineage is in effect before this member exchanges any message.
	write.HardState.Commit = alone.Lineage.Index
	return left, r.Log.wal.Append(write)
}

// newTermWrite returns the WAL write that this member would issue if it had elected itself in a new
// term and appended config as its first entry.
func (r *Replica) newTermWrite(config raft.Configuration) *raft.Persist {
	rec := r.recovered
	term := max(rec.HardState.Term, rec.Prev.Term)
	if n := len(rec.Terms); n > 0 {
		term = max(term, rec.Terms[n-1].Term)
	}
	e := raft.Entry{Index: rec.Last + 1, Term: term + 1, Type: raft.EntryConfig, Data: raft.AppendConfiguration(nil, config)}
	e.CRC = raft.EntryCRC(e)
	return &raft.Persist{
		HardState: raft.HardState{Term: e.Term, Vote: r.Core.cfg.Member, Commit: rec.HardState.Commit},
		Entries:   []raft.Entry{e}, Configs: []raft.ConfigAt{{At: e.ID(), Config: config}}, MustSync: true,
	}
}
