package replica

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/state"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/vfs"
	"github.com/holdfast-db/holdfast/wal"
)

// Salvaged is what a member's disk still tells, where too few members are left that
// remember what they promised (holdfast recover). The disk may have forgotten, too, or be
// damaged; the member must not be running.
type Salvaged struct {
	Member  raft.NodeID
	Cluster uint64
	// Last is the last entry that can be used. Of several disks the one with the
	// highest, by term and then index, is furthest on (Raft §5.4.1).
	Last raft.EntryID
	// Revision is that of the data at Last. Committed is the highest revision that this
	// disk knows to be committed: everything up to it was acknowledged or might have been,
	// and is here. What is above may have been acknowledged by a majority that is gone.
	Revision, Committed int64
	// Missing says what is known to have been acknowledged, or durable, and isn't here.
	Missing []string

	state     *state.State
	config    raft.Configuration
	snapshots []CheckedSnapshot // those that were read
}

// Salvage reads a member's directories and changes nothing.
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

// salvage returns what it has found also with an error.
func salvage(fs vfs.FS, dir string, log *wal.Salvage) (*Salvaged, error) {
	s := &Salvaged{Member: raft.NodeID(log.Super.Member), Cluster: log.Super.Cluster}
	if err := s.read(fs, dir, log); err != nil {
		return s, err
	}
	s.findMissing(log)
	return s, nil
}

// SalvageSnapshot reads the newest sound snapshot of a member whose log is lost as a whole. It
// doesn't tell which member that was.
func SalvageSnapshot(fs vfs.FS, dir string) (*Salvaged, error) {
	fs = orOS(fs)
	snapshots, infos, err := openSnapshots(fs, dir, 0)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(infos, func(a, b snapshot.Info) int { return order(b.Last, a.Last) })
	s := &Salvaged{Missing: []string{"all entries after the snapshot, because the WAL is not used"}}
	for _, info := range infos {
		from, meta, err := loadState(snapshots, info.Last, nil, salvageOptions)
		if err != nil {
			s.Missing = append(s.Missing, err.Error())
			continue
		}
		s.state, s.config, s.Last = from, meta.Config.Config, meta.Last
		s.Revision, s.Committed = from.Revision(), from.Revision()
		return s, nil
	}
	return nil, fmt.Errorf("%w in %s (%d are unreadable) %s", errNoSnapshot, path.Join(dir, SnapshotDir), len(infos), strings.Join(s.Missing[1:], "; "))
}

func salvageOptions(c raft.Configuration) state.Options {
	return state.Options{Members: membership(c).Members}
}

// openSnapshots opens a member's snapshots for reading. cluster 0: whichever they are of.
func openSnapshots(fs vfs.FS, dir string, cluster uint64) (*snapshot.Dir, []snapshot.Info, error) {
	snapshots, err := snapshot.OpenDir(snapshot.Options{
		FS: untouched{fs}, Path: path.Join(dir, SnapshotDir), Cluster: cluster, AnyCluster: cluster == 0,
	})
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	infos, err := snapshots.List()
	return snapshots, infos, err
}

// untouched is a disk on which what only tidies up does nothing.
type untouched struct{ vfs.FS }

func (untouched) MkdirAll(string) error { return nil }
func (untouched) Remove(string) error   { return nil }

// read makes the state from the snapshot that leads furthest, and the log behind it.
func (s *Salvaged) read(fs vfs.FS, dir string, log *wal.Salvage) error {
	snapshots, infos, err := openSnapshots(fs, dir, s.Cluster)
	if err != nil {
		return err
	}
	slices.SortStableFunc(infos, func(a, b snapshot.Info) int { return order(log.End(b.Last), log.End(a.Last)) })
	var damaged error
	for _, info := range infos {
		from, meta, err := loadState(snapshots, info.Last, nil, salvageOptions)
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

// order compares the ends of two logs: which is further on (Raft §5.4.1).
func order(a, b raft.EntryID) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// apply runs the log behind the state. What can't be read any more ends it.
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

// findMissing compares what can be used with what the log once held, and with what other
// members were told or remember.
func (s *Salvaged) findMissing(log *wal.Salvage) {
	// Promises don't matter to a new cluster.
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
		if p.ID == s.Member && p.Boot == 0 && p.Match > 0 { // see checkRemembered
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

// Begin makes the directories of a new cluster's first member from what was salvaged. It
// alone votes. The other members are expected as joining ones, with any disk that is new
// in this cluster. raise is how many revisions are skipped. It can be called once.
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
		if m.ID == uint64(s.Member) { // so whoever asks learns at once that this cluster has data
			in.Published = append(in.Published, state.MemberAttributesRequest{Member: m.ID, Name: m.Name, ClientURLs: m.ClientURLs})
		}
	}
	if err := in.Store.Raise(raise); err != nil {
		return err
	}
	s.Revision = in.Store.Revision()
	return Restore(cfg, in)
}
