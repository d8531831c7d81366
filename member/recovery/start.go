package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/wal"
)

// Started is the result of [Start]: an open member that has not sent a Raft message yet.
type Started struct {
	Replica *replica.Replica
	// Config is the configuration with which the replica was opened. Its member and cluster IDs may differ from those
	// passed to Start.
	Config  replica.Config
	Monitor *Monitor
	// HadData is true if the member continues an existing WAL.
	// Rejoined is true if the cluster has readmitted the member with a new WAL.
	// Forced is true if --force-new-cluster has made it the only member of a new cluster history.
	HadData, Rejoined, Forced bool
	// Joined is set if this member is new and has just joined a cluster, and lists that cluster's members. This
	// member dials them until it receives a configuration from the leader, because they may be unable to dial it.
	Joined raft.Configuration
	// DamagedEntries counts the damaged WAL entries found during the start, whether they were repaired or made the
	// member rejoin.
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
	// called has the URLs in set.Others that only callers have supplied.
	called []string
	// reopened counts the immediate retries of a failed replica.Open (see reopenedMax).
	reopened int
	// unidentified is true if the superblock was unreadable when identifyFromDisk tried to read the member's
	// IDs.
	unidentified bool
	// lastForce is the content of forcedFile. leftoverForce is true if this start ignores --force-new-cluster, because
	// the previous start had the flag too.
	lastForce     forceRecord
	leftoverForce bool
}

// Start determines the member's identity, repairs its disk or rejoins the cluster if necessary, and opens the
// member. cfg holds the identity derived from the flags; data on the disk, or a running cluster, overrides that
// identity. If only peers or an operator can resolve a problem, Start waits without a time limit.
func Start(host Host, set Settings, cfg replica.Config) (*Started, error) {
	s := newStarter(host, set, cfg)
	var err error
	if s.lastForce, err = loadForceRecord(s.fs, cfg.Dir); err != nil {
		return nil, err
	}
	if err := s.recover(); err != nil {
		return nil, err
	}
	// The member is open and its WAL is durable, so any rejoin is complete. Remove the saved request to rejoin.
	if err := errors.Join(s.noteStart(), DropNote(s.fs, s.readmissionPath()), s.recordForce()); err != nil {
		return nil, errors.Join(err, s.result.Replica.Close())
	}
	s.result.Config = s.cfg
	s.result.Monitor = newMonitor(s)
	return &s.result, nil
}

func newStarter(host Host, set Settings, cfg replica.Config) *starter {
	cfg.Lineages, cfg.LogDir, set.Others = true, cmp.Or(cfg.LogDir, cfg.Dir), slices.Clone(set.Others)
	return &starter{host: host, set: set, cfg: cfg, fs: cfg.FS}
}

// Restartable reports whether a member that exited with err should call Start again, which
// then repairs the disk, rejoins, or waits and reports the reason.
func Restartable(err error) bool { return replica.MustRejoin(err) || errors.Is(err, ErrWithdrawn) }

// recoveriesMax limits the repairs and rejoins in one start. More than one may be needed, because a repair can
// uncover further damage.
const recoveriesMax = 3

// recover identifies and opens the member. If the disk has lost durable state, it repairs the disk or rejoins
// the cluster, and then tries again.
func (s *starter) recover() error {
	err := s.identify()
	s.leftoverForce = s.set.Force && s.forceIsLeftover()
	asked := s.set.Force && !s.leftoverForce || s.isNewFailover()
	wiped := errors.Is(err, errBootstrapped)
	switch {
	case asked && !wiped && errors.As(err, new(*Disagreement)):
		return fmt.Errorf("%s: %w", s.forcingFlag(), err)
	case err != nil && !wiped || !asked:
	case !wiped && (s.result.HadData || s.result.Rejoined):
		if err := s.force(); err != nil {
			return fmt.Errorf("%s: %w", s.forcingFlag(), err)
		}
	case s.isNewFailover(): // before the WAL exists, because a start that finds a WAL without the record would force
		if err := s.retryWhileDiskFull(s.recordForce); err != nil {
			return err
		}
	}
	if err == nil {
		err = s.open()
	}
	for recoveries := 0; recoveries < recoveriesMax && (replica.MustRejoin(err) || errors.Is(err, errBootstrapped)); err = s.open() {
		if errors.Is(err, wal.ErrFailed) {
			return err // a sync may have failed while the WAL was closed, and a repair would sync that file again
		}
		if err := s.learnPeersFromCallers(); err != nil { // a grown cluster's first member may know none
			return err
		}
		if len(s.set.Others) > 0 {
			err = s.repairOrRejoin(err)
		} else {
			err = s.recheckWithoutPeers(err)
		}
		switch {
		case err == nil:
			recoveries++
		case !errors.Is(err, errReadAgain):
			return err
		// The disk reads differently now. The member's IDs may have been unreadable before, so read them again.
		case s.result.HadData:
			if err := s.identifyFromDisk(); err != nil && !errors.As(err, new(*Disagreement)) { // open repeats that verdict
				return err
			}
		}
	}
	return err
}

// open opens the replica. If the WAL's superblock, which stores the member and cluster IDs, was unreadable earlier
// but is readable now, open also reads those IDs and makes the checks that depend on them.
func (s *starter) open() error {
	if s.result.HadData {
		if err := s.checkFiles(); err != nil {
			return err
		}
	}
	err := s.openAndListen()
	// ErrIdentity shows that the superblock has become readable, and holds other IDs than the flags gave. Adopt the
	// stored IDs and try again.
	if s.unidentified && errors.Is(err, replica.ErrIdentity) && s.reopened < reopenedMax {
		s.reopened++
		if err := s.identifyFromDisk(); err != nil {
			return err
		}
		return s.open()
	}
	if err != nil || !s.unidentified {
		return err
	}
	// Check whether another cluster has taken over from this disk. identifyFromDisk had to skip this check, because
	// the disk's ID was unreadable then.
	if err := s.holdIfSuperseded(raft.Incarnation(s.result.Replica.Recovered().Incarnation)); err != nil {
		return errors.Join(err, s.result.Replica.Close())
	}
	return nil
}

func (s *starter) openReplica() error {
	return s.retryWhileDiskFull(func() (err error) {
		s.result.Replica, err = replica.Open(s.cfg)
		return err
	})
}

// identify determines the member and cluster IDs. It takes them from an accepted request to rejoin, from the disk,
// from a running cluster or, for a new cluster, from the flags.
func (s *starter) identify() error {
	empty, err := Prepare(s.fs, s.cfg.Dir, s.cfg.LogDir)
	if err != nil {
		return err
	}
	var r readmission
	known, err := LoadNote(s.fs, s.readmissionPath(), &r)
	if r.Called {
		s.addCalled(r.Peers)
	} else {
		s.addOthers(r.Peers)
	}
	switch {
	case err != nil:
		return err
	case r.Accepted: // an earlier start was interrupted after the cluster had readmitted this member
		return s.beginRejoin(r)
	case !empty:
		return s.identifyFromDisk()
	}
	switch err := s.checkFiles(); {
	case err != nil:
		return err
	case s.set.Existing && len(r.Peers) == 0:
		return s.join()
	case known && len(s.set.Others) > 0: // readmissionFile exists, so this member already belongs to a cluster
		return fmt.Errorf("member %v %w", s.cfg.Member, errBootstrapped)
	}
	return s.bootstrap()
}

// Prepare completes an interrupted [Replace], and reports whether the directories are empty, as for a new
// member. [Start] calls Prepare. A driver calls it earlier to find out whether the member needs cluster
// discovery.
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
	exists, err := wal.Exists(fs, logDir)
	return !exists && err == nil, err
}

// KeyFile is the file in the data directory that stores the keys of the peer port.
const KeyFile = "peer-keys.json"

// LoadKeys reads the keys of the peer port from KeyFile. A new member gets no keys, because a wiped founder must hear its
// cluster, whose keys the file may lack. A member whose data was set aside may return to the peers that its forced start dropped.
func LoadKeys(fs disk.FS, dir, logDir string) (stored peering.StoredKeys, found bool, err error) {
	if found, err = LoadNote(fs, path.Join(dir, KeyFile), &stored); err != nil || !found {
		return peering.StoredKeys{}, found, err
	}
	hasWAL, walErr := wal.Exists(fs, logDir)
	rejoins, noteErr := hasFile(fs, dir, readmissionFile)
	replacing, replacementErr := hasFile(fs, dir, replacementFile)
	switch {
	case errors.Join(walErr, noteErr, replacementErr) != nil: // Start reports the error
	case !hasWAL && !rejoins && CheckFiles(fs, dir, logDir) == nil:
		stored = peering.StoredKeys{}
	case !hasWAL || replacing:
		for i, p := range stored.Pins {
			stored.Pins[i] = peering.Pin{Cluster: p.Cluster, Member: p.Member, Key: p.Key, Removed: p.Removed && !p.Forced}
		}
	}
	return stored, true, nil
}

// checkFiles returns the verdict of [CheckFiles], and learns the peers of a member whose WAL no longer lists them.
func (s *starter) checkFiles() error {
	err := CheckFiles(s.fs, s.cfg.Dir, s.cfg.LogDir)
	if d := (*Disagreement)(nil); errors.As(err, &d) {
		s.addOthers(d.peers)
	}
	return err
}

// identifyFromDisk reads the member and cluster IDs from the disk. The --initial-* flags apply only to the
// first start.
func (s *starter) identifyFromDisk() error {
	s.result.HadData = true
	known, _ := wal.LastKnown(s.fs, s.cfg.LogDir)
	s.addMembers(known)
	id, err := wal.Identify(s.fs, s.cfg.LogDir)
	if s.unidentified = errors.Is(err, wal.ErrHardStateLost); s.unidentified {
		return nil // replica.Open returns a better error
	}
	if err != nil {
		return err
	}
	if id.Cluster != s.cfg.Cluster {
		s.cfg.Initial = raft.Configuration{} // the flags describe a different cluster
	}
	s.cfg.Member, s.cfg.Cluster = raft.NodeID(id.Member), id.Cluster
	if err := s.holdIfSuperseded(id.Incarnation); err != nil {
		return err
	}
	return s.checkFiles()
}

func (s *starter) addMembers(config raft.Configuration) {
	for _, m := range config.Members {
		s.addOthers(strings.Split(m.Address, ","))
	}
}

// addOthers adds urls to the peer URLs that this member contacts, omitting duplicates and its own URLs. The URLs come
// from the disk or from peers, and are needed because --initial-cluster may be outdated or missing.
func (s *starter) addOthers(urls []string) {
	for _, u := range urls {
		if u != "" && !slices.Contains(s.set.URLs, u) && !slices.Contains(s.set.Others, u) {
			s.set.Others = append(s.set.Others, u)
		}
	}
}

// addCalled is like addOthers, for URLs that callers have advertised.
func (s *starter) addCalled(urls []string) {
	known := len(s.set.Others)
	s.addOthers(urls)
	s.called = append(s.called, s.set.Others[known:]...)
}

// checkCaller returns an error if only a caller has supplied url, and the peer port doesn't admit that caller now. Any
// response from a listed peer can close the port, so call checkCaller after the response from url has arrived.
func (s *starter) checkCaller(url string) error {
	advertises := func(h transport.Hello) bool { return slices.Contains(strings.Split(h.URLs, ","), url) }
	if slices.Contains(s.called, url) && !slices.ContainsFunc(s.host.Callers(), advertises) {
		return errors.New("only a caller has named this URL, and no member calls from there now")
	}
	return nil
}

// adoptIdentity sets the IDs that a running cluster has assigned to this member, and clears the initial
// configuration. Without a configuration the member can't campaign; it waits for the leader to send the log.
func (s *starter) adoptIdentity(cluster, member uint64) {
	s.cfg.Cluster, s.cfg.Member, s.cfg.Initial = cluster, raft.NodeID(member), raft.Configuration{}
}
