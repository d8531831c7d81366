package replica

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/member/internal/fork"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// Salvaged is the data that can still be read from a stopped member's disk, which may be corrupt or
// rolled back. It is used when too few members with intact durable state remain to form a quorum
// (holdfast recover).
type Salvaged struct {
	Member  raft.NodeID
	Cluster uint64
	// Last is the last usable entry. Among several disks, the most up-to-date has the highest Last,
	// compared by term and then by index (Raft §5.4.1).
	Last raft.EntryID
	// Revision is the revision of the data as of Last. Committed is the highest revision that this disk
	// knows to be committed; all changes up to it are present. Later changes may also have been committed
	// and acknowledged by the lost majority.
	Revision, Committed int64
	// Missing describes the data that is known to have been acknowledged or durable, but can't be read.
	Missing []string

	state     *state.State
	config    raft.Configuration
	snapshots []CheckedSnapshot // the snapshots that have been read
}

// Salvage reads the usable data in a member's directories without modifying them.
func Salvage(fs vfs.FS, dir, logDir string) (*Salvaged, error) {
	fs = orOS(fs)
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return nil, err
	}
	s, err := salvage(fs, dir, log)
	if err := errors.Join(err, log.Close()); err != nil {
		return nil, err
	}
	return s, nil
}

// salvage implements Salvage for an open WAL. It returns a partial result even with an error.
func salvage(fs vfs.FS, dir string, log *wal.Salvage) (*Salvaged, error) {
	s := &Salvaged{Member: raft.NodeID(log.Super.Member), Cluster: log.Super.Cluster}
	if err := s.read(fs, dir, log); err != nil {
		return s, err
	}
	s.findMissing(log)
	return s, nil
}

// SalvageSnapshot reads the newest intact snapshot of a member whose WAL is completely lost. The result
// doesn't identify the member.
func SalvageSnapshot(fs vfs.FS, dir string) (*Salvaged, error) {
	fs = orOS(fs)
	snapshots, infos, err := openSnapshots(fs, dir, 0)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(infos, func(a, b snapshot.Info) int { return compareEntryIDs(b.Last, a.Last) })
	s := &Salvaged{Missing: []string{"all entries after the snapshot, because the WAL is not used"}}
	for _, info := range infos {
		from, meta, err := loadState(snapshots, info.Last, nil, salvageOptions)
		if err != nil {
			s.Missing = append(s.Missing, err.Error())
			continue
		}
		s.state, s.config, s.Last = from, meta.Config.Config, meta.Last
		s.Revision, s.Committed = from.Revision(), from.Revision()
		s.Missing = append(s.Missing, rivalsOf(meta, snapshots, infos)...)
		return s, nil
	}
	return nil, fmt.Errorf("%w in %s (%d are unreadable) %s", errNoSnapshot, path.Join(dir, SnapshotDir), len(infos), strings.Join(s.Missing[1:], "; "))
}

// rivalsOf describes the snapshots that belong to another history than the chosen snapshot. Without the WAL, nothing
// shows which history the member continued.
func rivalsOf(chosen raft.SnapshotMeta, dir *snapshot.Dir, infos []snapshot.Info) (rivals []string) {
	for _, info := range infos {
		other, ok := fork.ReadMeta(dir, info.Last)
		if ok && other.Stamps.Differ(chosen.Stamps, min(other.Last.Index, chosen.Last.Index)) {
			rivals = append(rivals, fmt.Sprintf("the writes in snapshot %s, which belongs to another history and may be more recent; to read that snapshot, move %s away",
				info.Name(), snapshot.FileName(chosen.Last)))
		}
	}
	return rivals
}

func salvageOptions(c raft.Configuration) state.Options {
	return state.Options{Members: membership(c).Members}
}

// openSnapshots opens and lists a member's snapshot directory for reading. If cluster is 0, it accepts
// snapshots of any cluster.
func openSnapshots(fs vfs.FS, dir string, cluster uint64) (*snapshot.Dir, []snapshot.Info, error) {
	return fork.OpenSnapshots(fs, path.Join(dir, SnapshotDir), cluster)
}

// read builds s's state by loading a snapshot and applying the log entries after it. Among the intact snapshots of the
// log's own history, it chooses the one from which the log can be replayed furthest.
func (s *Salvaged) read(fs vfs.FS, dir string, log *wal.Salvage) error {
	snapshots, infos, err := openSnapshots(fs, dir, s.Cluster)
	if err != nil {
		return err
	}
	slices.SortStableFunc(infos, func(a, b snapshot.Info) int { return compareEntryIDs(log.End(b.Last), log.End(a.Last)) })
	var damaged error
	for _, info := range infos {
		from, meta, err := loadState(snapshots, info.Last, nil, salvageOptions)
		if err == nil {
			err = fork.Of(log).Check(snapshots, meta)
		}
		s.snapshots = append(s.snapshots, CheckedSnapshot{Info: info, Err: err})
		if err == nil {
			s.state, s.config = from, meta.Config.Config
			return s.apply(meta.Last, log)
		}
		damaged = errors.Join(damaged, err)
	}
	s.config = log.Super.Active.Config
	if log.First.Index > 1 {
		return fmt.Errorf("replica: the WAL starts at entry %d and no snapshot covers the earlier entries: %w", log.First.Index, errors.Join(damaged, errNoSnapshot))
	}
	s.state = state.New(salvageOptions(s.config))
	return s.apply(raft.EntryID{}, log)
}

// compareEntryIDs compares the last entries of two logs, to find the more up-to-date log (Raft §5.4.1).
func compareEntryIDs(a, b raft.EntryID) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// apply replays the log after the given entry onto the state, and stops at the first unreadable entry.
func (s *Salvaged) apply(from raft.EntryID, log *wal.Salvage) error {
	s.Last, s.Committed = from, s.state.Revision()
	meta := raft.SnapshotMeta{Config: raft.ConfigAt{Config: s.config}}
	err := log.Each(from, func(e raft.Entry) error {
		if err := replayEntry(s.state, &meta, &e); err != nil {
			return err
		}
		s.Last, s.config = meta.Last, meta.Config.Config
		if e.Index <= log.HardState.Commit {
			s.Committed = s.state.Revision()
		}
		return nil
	})
	s.Revision = s.state.Revision()
	if errors.Is(err, wal.ErrCorrupt) {
		s.Missing = append(s.Missing, err.Error())
		return nil
	}
	return err
}

func noReply(state.RequestID, *state.Result) {}

// findMissing lists in s.Missing the data that is known to have existed but couldn't be read. It compares the last
// usable entry with the WAL's last index and commit index, and with the highest acknowledged indexes that the
// superblock records for each member.
func (s *Salvaged) findMissing(log *wal.Salvage) {
	// Report the WAL's corruption, unless it is confined to the superblock. A corrupt superblock loses only the term
	// and vote, which a new cluster doesn't need.
	if c := log.Corrupt; c != nil && c.Reason != "" && !log.OnlySuper {
		s.Missing = append(s.Missing, c.Reason)
	}
	if known := max(log.Last.Index, log.HardState.Commit); known > s.Last.Index {
		what := fmt.Sprintf("entries %d to %d are unreadable or follow unreadable entries", s.Last.Index+1, known)
		if commit := log.HardState.Commit; commit > s.Last.Index {
			what += fmt.Sprintf("; those up to %d were committed", commit)
		}
		for _, f := range log.Faults {
			what += "; " + f.String()
		}
		s.Missing = append(s.Missing, what)
	}
	term := log.HardState.Term
	for _, p := range log.Super.Peers {
		// A record under this member's own ID with these values means that its state had diverged from the majority's
		// (see Core.fenceAndExit).
		if p.ID == s.Member && p.Boot == 0 && p.Match > 0 {
			s.Missing = append(s.Missing, fmt.Sprintf("the data can't be trusted: after entry %d this member's state differed from the majority's", p.Match))
			continue
		}
		if p.Match == 0 || p.Term < term || p.Term == term && p.Match <= s.Last.Index {
			continue
		}
		who := fmt.Sprintf("member %x has", uint64(p.ID))
		if p.ID == s.Member {
			who = "this member had previously"
		}
		s.Missing = append(s.Missing, fmt.Sprintf("%s acknowledged entry %d in term %d; this disk ends at entry %d, in term %d", who, p.Match, p.Term, s.Last.Index, term))
	}
}

// Begin creates the directories of a new cluster's first member from the salvaged data. That member is the only
// voter. The other former voters are listed as joining members, which become voters once they have caught up, and may
// join with any disk that is new to this cluster. The raise argument is added to the store's revision, to skip
// revisions that clients may have seen in the lost data. Begin may be called only once.
func (s *Salvaged) Begin(cfg Config, raise int64) error {
	for _, m := range s.config.Members {
		self := m.ID == s.Member
		if m.Leaving {
			continue
		}
		cfg.Initial.Members = append(cfg.Initial.Members, raft.Member{
			ID: m.ID, Address: m.Address, Voter: self, Joining: !self && (m.Voter || m.Joining),
		})
	}
	if _, listed := cfg.Initial.Find(s.Member); !listed {
		return fmt.Errorf("%w: %s", ErrNotMember, cfg.Dir)
	}
	cfg.Member = s.Member
	if cfg.Lineages {
		cfg.Initial.Lineage.Origin = raft.Restored
	}
	in := s.state.Content()
	for _, m := range s.state.Members() {
		// Keep this member's name and client URLs. Peers take published URLs as evidence that the member has run
		// before, and so can tell at once that the cluster has data.
		if m.ID == uint64(s.Member) {
			in.Published = append(in.Published, state.MemberAttributesRequest{Member: m.ID, Name: m.Name, ClientURLs: m.ClientURLs})
		}
	}
	if err := in.Store.Raise(raise); err != nil {
		return err
	}
	s.Revision = in.Store.Revision()
	return Restore(cfg, in)
}
