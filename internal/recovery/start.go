package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/replica"
	"github.com/holdfast-db/holdfast/snapshot"
	"github.com/holdfast-db/holdfast/wal"
)

// Started is a member that is open and has sent no Raft message yet.
type Started struct {
	Replica *replica.Replica
	// Config has the identity with which the replica was opened.
	Config  replica.Config
	Monitor *Monitor
	// HadData: the member continues an earlier WAL. Rejoined: the cluster has readmitted it
	// with a new WAL. Forced: it has begun a lineage of its own.
	HadData, Rejoined, Forced bool
	// Joined lists the members of the cluster that a new member has joined. The member dials them until
	// it has a configuration, because they may be unable to dial the member.
	Joined raft.Configuration
	// DamagedEntries counts the entries that were repaired, or that made the member rejoin.
	DamagedEntries int
}

// starter holds the state of one call of Start.
type starter struct {
	host     Host
	set      Settings
	cfg      replica.Config
	fs       disk.FS
	result   Started
	warnings []warning
	// reopened counts the attempts to open the member that followed a failed attempt without a pause.
	reopened int
	// resumed describes how the cluster has continued from this disk; "" if it has not.
	resumed string
	// peersReverted: the previous process exited with errPeersReverted.
	peersReverted bool
	// peersCommitted is the last entry that a peer has reported as committed, then or since.
	peersCommitted raft.EntryID
	// unidentified: the superblock was unreadable when the member's identity was needed.
	unidentified bool
}

// Start decides who this member is, gets the peers' help if its disk needs any, and opens it.
// cfg has the identity that the flags give; data on the disk, or a running cluster, overrides
// that identity. Start waits without a time limit where only peers or an operator can help.
func Start(host Host, set Settings, cfg replica.Config) (*Started, error) {
	s := newStarter(host, set, cfg)
	recorded, err := ForceRecorded(s.fs, cfg.Dir)
	if err != nil {
		return nil, err
	}
	if err := s.recover(set.Force && !recorded); err != nil {
		return nil, err
	}
	// The new WAL is durable, so the request for it is no longer needed.
	if err := errors.Join(dropNote(s.fs, s.readmissionPath()), s.recordForce(recorded)); err != nil {
		return nil, errors.Join(err, s.result.Replica.Close())
	}
	s.result.Config = s.cfg
	s.result.Monitor = newMonitor(s, set.Force && recorded)
	return &s.result, nil
}

func newStarter(host Host, set Settings, cfg replica.Config) *starter {
	cfg.Lineages, cfg.LogDir, set.Others = true, cmp.Or(cfg.LogDir, cfg.Dir), slices.Clone(set.Others)
	return &starter{host: host, set: set, cfg: cfg, fs: cfg.FS}
}

// Restartable reports whether a member that exited with err should call Start again, which
// then repairs the disk, rejoins, or waits and reports the reason.
func Restartable(err error) bool { return replica.Forgetful(err) || errors.Is(err, ErrWithdrawn) }

// helpsMax bounds how often the peers help during one start: a repair may uncover more damage.
const helpsMax = 3

func (s *starter) recover(force bool) error {
	err := s.identify()
	if err == nil && force && s.result.HadData {
		if err := s.force(); err != nil {
			return fmt.Errorf("--force-new-cluster: %w", err)
		}
	}
	if err == nil && s.peersReverted && !s.result.Forced {
		err = s.awaitResume()
	}
	if err == nil {
		err = s.open()
	}
	for helps := 0; helps < helpsMax && (replica.Forgetful(err) || errors.Is(err, errBootstrapped)); err = s.open() {
		if len(s.set.Others) > 0 {
			err = s.getHelp(err)
		} else {
			err = s.checkAlone(err)
		}
		switch {
		case err == nil:
			helps++
		case !errors.Is(err, errReadAgain):
			return err
		case s.result.HadData: // the identity may have been unreadable too
			if err := s.fromData(); err != nil {
				return err
			}
		}
	}
	return err
}

func (s *starter) open() error {
	err := s.untilRoom(func() (err error) {
		s.result.Replica, err = replica.Open(s.cfg)
		return err
	})
	if s.unidentified && errors.Is(err, replica.ErrIdentity) && s.reopened < reopenedMax { // the superblock is readable now
		s.reopened++
		if err := s.fromData(); err != nil {
			return err
		}
		return s.open()
	}
	if err != nil || !s.unidentified {
		return err
	}
	// The superblock is readable now, so make the check that fromData had to skip.
	if err := s.holdIfSuperseded(raft.Incarnation(s.result.Replica.Recovered().Incarnation)); err != nil {
		return errors.Join(err, s.result.Replica.Close())
	}
	return nil
}

// identify sets the member and cluster IDs.
func (s *starter) identify() error {
	empty, err := Prepare(s.fs, s.cfg.Dir, s.cfg.LogDir)
	if err != nil {
		return err
	}
	var r readmission
	known, err := LoadNote(s.fs, s.readmissionPath(), &r)
	s.addOthers(r.Peers)
	switch {
	case err != nil:
		return err
	case r.Accepted: // an earlier start was interrupted
		return s.begin(r)
	case !empty:
		s.peersReverted, s.peersCommitted = r.PeersReverted, r.Committed
		return s.fromData()
	case s.set.Existing && len(r.Peers) == 0:
		return s.join()
	case known && len(s.set.Others) > 0: // a cluster knows this member, even if no peer responds now
		return fmt.Errorf("member %v %w", s.cfg.Member, errBootstrapped)
	}
	return s.found()
}

// Prepare completes an interrupted Replace, and reports whether the directories are those of a
// new member. Start calls it; a driver calls it earlier if a new member needs discovery.
func Prepare(fs disk.FS, dir, logDir string) (empty bool, err error) {
	if err := errors.Join(fs.MkdirAll(dir), fs.MkdirAll(logDir)); err != nil {
		return false, err
	}
	if err := completeReplacement(fs, dir, logDir); err != nil {
		return false, fmt.Errorf("complete holdfast recover: %w", err)
	}
	var r readmission
	if _, err := LoadNote(fs, path.Join(dir, readmissionFile), &r); err != nil || r.Accepted {
		return false, err
	}
	if exists, err := wal.Exists(fs, logDir); err != nil || exists {
		return false, err
	}
	return true, checkStray(fs, dir, logDir)
}

// checkStray refuses to create a member over parts of another member: the WAL directory is
// empty, but the data directory has a WAL or snapshots.
func checkStray(fs disk.FS, dir, logDir string) error {
	if logDir != dir {
		inside, err := wal.Exists(fs, dir)
		if err == nil && inside {
			err = fmt.Errorf("--wal-dir: there is no WAL in %s, but --data-dir %s has a WAL: move super, *.wal and *.spare to the WAL directory, or omit the flag", logDir, dir)
		}
		if err != nil {
			return err
		}
	}
	names, err := fs.List(path.Join(dir, replica.SnapshotDir))
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return err
	}
	if slices.ContainsFunc(names, snapshot.IsName) {
		return fmt.Errorf("there is no WAL in %s, but %s has snapshots: set --wal-dir if the WAL is stored elsewhere, and check that its volume is mounted. "+
			"If the WAL is lost, save the data (holdfast salvage --without-log) and move the snapshots away",
			logDir, path.Join(dir, replica.SnapshotDir))
	}
	return nil
}

// fromData takes the identity from the disk. The --initial flags describe only the first start.
func (s *starter) fromData() error {
	s.result.HadData = true
	known, _ := wal.LastKnown(s.fs, s.cfg.LogDir)
	s.addMembers(known)
	id, err := wal.Identify(s.fs, s.cfg.LogDir)
	if s.unidentified = errors.Is(err, wal.ErrAmnesiac); s.unidentified {
		return nil // replica.Open returns a better error
	}
	if err != nil {
		return err
	}
	if id.Cluster != s.cfg.Cluster {
		s.cfg.Initial = raft.Configuration{} // the member joined this cluster
	}
	s.cfg.Member, s.cfg.Cluster = raft.NodeID(id.Member), id.Cluster
	return s.holdIfSuperseded(id.Incarnation)
}

func (s *starter) addMembers(config raft.Configuration) {
	for _, m := range config.Members {
		s.addOthers(strings.Split(m.Address, ","))
	}
}

// addOthers adds peer URLs that the disk knows: --initial-cluster may be outdated or missing.
func (s *starter) addOthers(urls []string) {
	for _, u := range urls {
		if u != "" && !slices.Contains(s.set.URLs, u) && !slices.Contains(s.set.Others, u) {
			s.set.Others = append(s.set.Others, u)
		}
	}
}

// adopt takes the identity that a running cluster has for this member. Without a configuration
// the member can't campaign; the leader sends it the log.
func (s *starter) adopt(cluster, member uint64) {
	s.cfg.Cluster, s.cfg.Member, s.cfg.Initial = cluster, raft.NodeID(member), raft.Configuration{}
}
