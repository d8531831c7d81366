package recovery

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/wal"
)

// Raft founds a cluster only with the vote of every founder, by default (raft.Config.Lineages). This file has the
// cases in which the list of founders is outdated: the cluster has grown since, or a founder will never start.

// callersTimeout is the longest pause between two dials of a running peer.
const callersTimeout = time.Second

// listenForCluster keeps a sole founder from creating a cluster if a member with data dials it. Such a founder is the first
// member of a grown cluster, and has lost its disk. The result then wraps errBootstrapped.
func (s *starter) listenForCluster() error {
	if err := s.learnPeersFromCallers(); err != nil || len(s.set.Others) == 0 {
		return err
	}
	// The next start must find the cluster even if no peer runs then.
	if err := s.saveReadmission(readmission{Peers: s.set.Others, Called: true}); err != nil {
		return err
	}
	return fmt.Errorf("member %v %w", s.cfg.Member, errBootstrapped)
}

// learnPeersFromCallers waits up to callersTimeout for a peer that expects this member, unless a peer is known or none can exist.
func (s *starter) learnPeersFromCallers() error {
	if len(s.set.Others) > 0 || !s.set.MayHavePeers {
		return nil
	}
	stop, err := s.host.Listen(Waiting{Response: Response{Err: ErrNoQuorum}})
	if err != nil {
		return err
	}
	defer stop()
	for began := s.host.Now(); s.host.Now()-began < callersTimeout; {
		if err := s.host.Sleep(joinPause); err != nil {
			return err
		}
		callers := s.host.Callers()
		if i := slices.IndexFunc(callers, s.expectedBy); i >= 0 {
			s.addCalled(strings.Split(callers[i].URLs, ","))
			break
		}
	}
	return nil
}

// expectedBy reports whether a caller has data, and lists this member by its ID, or by its name and URLs. The ID differs
// from the one that the flags give if the member was restored or has moved. A URL alone may just have been reused.
func (s *starter) expectedBy(caller transport.Hello) bool {
	listsName := func(r Response) bool {
		own := s.findSelf(r.Members)
		return own >= 0 && r.Members[own].Name == s.set.Name
	}
	if caller.Durable.Index == 0 {
		return false
	}
	return caller.To == s.cfg.Member || slices.ContainsFunc(s.host.Survey(strings.Split(caller.URLs, ",")), listsName)
}

// openAndListen opens the replica. A disk that makes its member the only voter may be a copy from before the cluster
// grew, and would serve before any peer could refuse it. Such a member therefore listens for peers while its data loads.
func (s *starter) openAndListen() error {
	known, _ := wal.LastKnown(s.fs, s.cfg.LogDir)
	if !s.result.HadData || s.result.Forced || !s.isSoleVoter(known) {
		return s.openReplica()
	}
	listenUntil := s.host.Now()
	if s.set.MayHavePeers {
		stop, err := s.host.Listen(Waiting{Response: Response{Err: ErrNoQuorum}})
		if err != nil {
			return err
		}
		defer stop()
		listenUntil += callersTimeout
	}
	if err := s.openReplica(); err != nil {
		return err
	}
	if err := s.checkSoleVoter(listenUntil); err != nil {
		return errors.Join(err, s.result.Replica.Close())
	}
	return nil
}

func (s *starter) isSoleVoter(c raft.Configuration) bool {
	return c.Quorum(func(id raft.NodeID) bool { return id == s.cfg.Member })
}

// checkSoleVoter returns an error, and fences the disk, if the open member is the only voter, but a peer has committed
// entries that the disk lacks. The peers are the listed members, and those that call before the given time.
func (s *starter) checkSoleVoter(listenUntil time.Duration) error {
	st := s.result.Replica.Core.Status() // the superblock may lag behind the WAL
	own := HistoryOf(&st)
	// A rejoined member that is catching up replays the configurations of its earlier disk.
	if !s.isSoleVoter(st.Config.Config) || !slices.Contains(own.Bound, own.Disk) || own.Lineage == 0 {
		return nil
	}
	check := func(url string, peer *History) error {
		if peer == nil || peer.Lineage != own.Lineage || peer.Commit.Index <= st.Last {
			return nil
		}
		s.addCalled(strings.Split(url, ","))
		s.result.Replica.Fence(peer.Commit)
		return fmt.Errorf("%w: %s has committed entry %d, but %s ends at entry %d", replica.ErrStateLost, url, peer.Commit.Index, s.cfg.Dir, st.Last)
	}
	for i, r := range s.host.Survey(s.set.Others) {
		if err := check(s.set.Others[i], r.History); err != nil {
			return err
		}
	}
	if rest := listenUntil - s.host.Now(); rest > 0 {
		if err := s.host.Sleep(rest); err != nil {
			return err
		}
	}
	for _, caller := range s.host.Callers() {
		history, _ := DecodeHistory(caller.History) // nil if malformed
		if err := check(caller.URLs, history); err != nil {
			return err
		}
	}
	return nil
}

// Unfounded reports whether the WAL's superblock describes one of several founders that has received no entry.
func Unfounded(fs disk.FS, logDir string) bool {
	founders, last := wal.LastKnown(fs, logDir)
	return last.Index == 0 && len(founders.Members) > 1 && founders.Lineage == raft.Lineage{}
}

// DropUnfounded deletes the WAL of a founder that has never received an entry, if that WAL was created for another
// cluster than the given one. The next start then follows the new list of founders. DropUnfounded reports whether it has
// deleted the WAL.
func DropUnfounded(fs disk.FS, dir, logDir string, cluster uint64) (dropped bool, err error) {
	if !Unfounded(fs, logDir) {
		return false, nil
	}
	lock, err := wal.Lock(fs, logDir)
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if !holdsNothing(fs, dir, logDir, cluster) {
		return false, nil
	}
	// The move survives a crash as a whole, unlike a deletion of several files.
	moved, err := replacement{}.begin(fs, slices.Compact([]string{dir, logDir}))
	if err != nil {
		return false, err
	}
	for _, old := range moved {
		err = errors.Join(err, removeAll(fs, path.Join(old, replica.SnapshotDir), old))
		_ = fs.Remove(path.Dir(old)) // fails if the folder holds earlier data
	}
	return true, err
}

// holdsNothing reports whether a member has no snapshot, and only one WAL, which is intact, has no entries, and belongs to
// another cluster than the given one.
func holdsNothing(fs disk.FS, dir, logDir string, cluster uint64) bool {
	own := ownWAL(fs, dir)
	if second, err := wal.Exists(fs, own); own != logDir && (second || err != nil) {
		return false
	}
	snapshots, err := fs.List(path.Join(dir, replica.SnapshotDir))
	if len(snapshots) > 0 || err != nil && !errors.Is(err, disk.ErrNotExist) {
		return false
	}
	log, err := wal.OpenSalvage(fs, logDir)
	if err != nil {
		return false // Start reports the error
	}
	defer log.Close()
	found := log.Recovered()
	return log.Corrupt == nil && found.Last == 0 && found.Cluster != cluster
}
