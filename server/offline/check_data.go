package offline

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// DataCheck describes the data directory of a stopped member, and predicts the outcome of a start. IDs are hexadecimal,
// as etcdctl prints them.
type DataCheck struct {
	DataDir string `json:"data_dir"`
	WALDir  string `json:"wal_dir,omitempty"`
	// SetAside is the name of the data if it was set aside, as "holdfast set-aside list" shows it.
	SetAside string `json:"set_aside,omitempty"`

	// ReadErrors has the first I/O error of each file. The other fields treat unreadable data as
	// lost, although it may be intact: check the disk before you act on them.
	ReadErrors []string `json:"read_errors,omitempty"`

	Member  string `json:"member_id"`
	Name    string `json:"member_name,omitempty"`
	Cluster string `json:"cluster_id"`
	Lineage string `json:"lineage"` // "0" if the disk has none
	Members int    `json:"cluster_members"`
	Starts  uint64 `json:"starts"`

	// Term, Index and Revision are those of the last entry that can be used, Committed the
	// highest revision that the disk knows to be committed.
	Term      uint64 `json:"term"`
	Index     uint64 `json:"index"`
	Revision  int64  `json:"revision"`
	Committed int64  `json:"committed_revision"`
	Keys      int64  `json:"keys"`
	// Missing describes the acknowledged data that this disk is known to lack.
	Missing []string `json:"missing,omitempty"`
	// LaterStart is as in Recovery. OutdatedWAL is true if LaterStart is set. LastWALDir is then the WAL directory of the
	// member's last start, if the directory is recorded and is not the one that was read.
	LaterStart  string `json:"later_start,omitempty"`
	OutdatedWAL bool   `json:"outdated_wal,omitempty"`
	LastWALDir  string `json:"last_wal_dir,omitempty"`
	// SnapshotAhead is true if the data above is from a snapshot that ends after the WAL. A start
	// continues from the WAL, so only a peer can bring the snapshot's later entries back.
	SnapshotAhead bool `json:"snapshot_ahead,omitempty"`
	// OtherVoters is true if the cluster has a voter besides this member.
	OtherVoters bool `json:"other_voters,omitempty"`

	Log       LogCheck             `json:"log"`
	Snapshots []SnapshotCheck      `json:"snapshots"`
	Beside    []recovery.ExtraFile `json:"beside,omitempty"`

	Verdict DataVerdict `json:"verdict"`
	// Repairable qualifies DataNeedsCluster: copies from any peer suffice, without a quorum.
	Repairable bool `json:"repairable,omitempty"`
	// Superseded qualifies DataNeedsOperator: the data is intact, but a cluster with another
	// history lists this sole voter.
	Superseded bool `json:"superseded,omitempty"`
	// FolderNotice is the result of DataDirs.FolderNotice. Verdict describes only the data.
	FolderNotice string `json:"folder_notice,omitempty"`
	// Reason is why the member can't open its data by itself, "" if it can.
	Reason string `json:"reason,omitempty"`
}

// DataVerdict says whether the member's next start succeeds alone, or needs the cluster or an operator.
type DataVerdict string

// From best to worst.
const (
	DataStarts        DataVerdict = "starts"         // nothing is damaged
	DataMends         DataVerdict = "mends-itself"   // something is, and the next start or snapshot replaces it
	DataNeedsCluster  DataVerdict = "needs-cluster"  // the other members have to help
	DataNeedsOperator DataVerdict = "needs-operator" // there are none
)

// LogCheck is the state of a log.
type LogCheck struct {
	Segments int    `json:"segments"`
	First    uint64 `json:"first_index"`
	Last     uint64 `json:"last_index"`
	// Torn is a tail that was being written when the machine stopped. Nobody misses it.
	Torn string `json:"torn,omitempty"`
	// Lost are entries that can't be read any more. Other damaged places cost nothing if
	// the member can start.
	Lost  []DamagedPlace `json:"lost,omitempty"`
	Other []DamagedPlace `json:"other_damage,omitempty"`
}

// DamagedPlace locates durable data that has become unreadable.
type DamagedPlace struct {
	File   string `json:"file"`
	Offset int64  `json:"offset"`
	First  uint64 `json:"first_index,omitempty"`
	Last   uint64 `json:"last_index,omitempty"`
	What   string `json:"what"`
}

// SnapshotCheck is the state of a snapshot.
type SnapshotCheck struct {
	File   string `json:"file"`
	Bytes  int64  `json:"bytes"`
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	Damage string `json:"damage,omitempty"`
}

// Damaged reports whether something is that was durable and of use. Where a damaged place
// costs nothing it may also be one that was being written when the machine stopped.
func (c *DataCheck) Damaged() bool {
	return c.Reason != "" || len(c.Log.Lost) > 0 || slices.ContainsFunc(c.Snapshots, func(s SnapshotCheck) bool { return s.Damage != "" })
}

// FolderRefused reports whether the folder "member" makes the next start fail, even if the data is intact.
func (c *DataCheck) FolderRefused() bool {
	return c.SetAside == "" && strings.HasPrefix(c.FolderNotice, refusalNotice)
}

// CheckData reads all of a stopped member's data and changes nothing.
func CheckData(d DataDirs) (c DataCheck, err error) {
	err = d.lockedForReading(func(fs disk.FS, p datadir.Place) error {
		if c, err = d.check(fs, p); err != nil {
			return err
		}
		if c.FolderNotice, err = d.FolderNotice(); err != nil {
			return err
		}
		c.Beside, err = recovery.ListExtraFiles(fs, p.List()...)
		return err
	})
	c.Beside = slices.DeleteFunc(c.Beside, func(b recovery.ExtraFile) bool {
		return holdsNoFile(b.Path) // deleted set-aside data leaves an empty directory
	})
	return c, err
}

// ReadWhole reads a stopped member's data, and refuses data of which a part is known to be missing.
func ReadWhole(d DataDirs) (found *replica.Checkup, err error) {
	err = d.lockedForReading(func(fs disk.FS, p datadir.Place) error {
		if found, err = replica.Check(fs, p.Files, p.WAL); err != nil {
			return err
		}
		if len(found.Missing) > 0 {
			return errors.New(found.Missing[0])
		}
		return cmp.Or(found.Start, recovery.CheckFiles(fs, p.Files, p.WAL))
	})
	return found, err
}

// check verifies the WAL and the snapshots.
func (d DataDirs) check(fs disk.FS, p datadir.Place) (DataCheck, error) {
	reads := disk.RecordReadErrors(fs)
	found, err := replica.Check(reads, p.Files, p.WAL)
	if err != nil {
		return DataCheck{}, disk.AfterReadErrors(reads.Failed(), err)
	}
	files := disagreement(fs, p)
	if files != nil {
		found.Start, found.Missing = files, append(found.Missing, writesOfOtherFiles)
	}
	c := d.describe(found)
	if files != nil {
		c.Reason, c.LaterStart, c.OutdatedWAL, c.LastWALDir = "its files disagree", files.Reason, true, files.WALDir
	}
	if c.ReadErrors = reads.Failed(); c.ReadErrors != nil && c.Reason != "" {
		c.Reason = disk.ErrUnreadable.Error()
	}
	if c.Reason == "" && recovery.Superseded(fs, p.Files, found.Log.Super.Incarnation) {
		c.Verdict, c.Superseded = DataNeedsOperator, true
	}
	return c, nil
}

// holdsNoFile reports whether dir is a tree of empty directories.
func holdsNoFile(dir string) bool {
	names, err := disk.ReadOnly{}.List(dir)
	return err == nil && !slices.ContainsFunc(names, func(name string) bool { return !holdsNoFile(path.Join(dir, name)) })
}

// lockedForReading runs f while no member can open the directories.
func (d DataDirs) lockedForReading(f func(disk.FS, datadir.Place) error) error {
	fs := disk.ReadOnly{}
	p, err := d.at(fs).Find()
	if err != nil {
		return err
	}
	lock, err := wal.Lock(fs, p.WAL)
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("%w: %s", ErrRunning, p.WAL)
	}
	if err != nil {
		return err
	}
	return errors.Join(f(fs, p), lock.Close())
}

// ErrRunning is returned where only a stopped member's data can be read.
var ErrRunning = errors.New("a member has this directory open (it is running or waiting to rejoin); stop the member first")

func (d DataDirs) describe(found *replica.Checkup) DataCheck {
	config := found.Configuration()
	c := DataCheck{
		DataDir: d.Data, WALDir: d.Log, SetAside: setAsideName(d.Data),
		Member: hexID(found.Member), Cluster: settings.Hex(found.Cluster), Members: len(config.Members), Starts: found.Log.Super.Boot,
		Term: uint64(found.Last.Term), Index: uint64(found.Last.Index), Revision: found.Revision, Committed: found.Committed, Missing: found.Missing,
		Log: describeLog(found.Log), Lineage: settings.Hex(config.Lineage.ID), SnapshotAhead: found.SnapshotAhead,
	}
	if v := found.View(); v != nil {
		c.Keys = v.KV.Keys()
		for _, m := range v.Members() {
			if m.ID == uint64(found.Member) {
				c.Name = m.Name
			}
		}
	}
	for _, s := range found.Snapshots {
		row := SnapshotCheck{File: path.Join(replica.SnapshotDir, s.Name()), Bytes: s.Size, Term: uint64(s.Last.Term), Index: uint64(s.Last.Index)}
		if s.Err != nil {
			row.Damage = s.Err.Error()
		}
		c.Snapshots = append(c.Snapshots, row)
	}
	c.judge(found.Start, config)
	return c
}

// judge fills in the verdict. why is why the member can't start by itself.
func (c *DataCheck) judge(why error, config raft.Configuration) {
	if why != nil {
		c.Reason = reasonOf(why)
	}
	c.OtherVoters = slices.ContainsFunc(config.Members, func(m raft.Member) bool { return m.Voter && hexID(m.ID) != c.Member })
	switch {
	case why == nil && !c.Damaged() && len(c.Log.Other) == 0:
		c.Verdict = DataStarts
	case why == nil:
		c.Verdict = DataMends
	case replica.MustRejoin(why) && c.OtherVoters:
		c.Verdict, c.Repairable = DataNeedsCluster, replica.Repairable(why)
	default:
		c.Verdict = DataNeedsOperator
	}
}

// reasonOf is an error without the places, which are listed apart, and without advice.
func reasonOf(err error) string {
	corrupt := &wal.CorruptError{}
	if errors.As(err, &corrupt) {
		return cmp.Or(corrupt.Reason, "WAL entries are damaged")
	}
	return err.Error()
}

func describeLog(r wal.Report) LogCheck {
	c := LogCheck{Segments: r.Segments, First: uint64(r.First.Index), Last: uint64(r.Last.Index)}
	if r.Torn != nil {
		c.Torn = r.Torn.String()
	}
	for _, f := range r.Faults {
		c.Lost = append(c.Lost, DamagedPlace{File: f.File, Offset: f.Offset, First: uint64(f.First), Last: uint64(f.Last), What: "cannot be read"})
	}
	for _, place := range r.Damage {
		if !slices.ContainsFunc(r.Faults, func(f wal.Fault) bool { return f.File == place.File && f.Offset == place.Offset }) {
			c.Other = append(c.Other, DamagedPlace{File: place.File, Offset: place.Offset, What: place.What})
		}
	}
	return c
}
