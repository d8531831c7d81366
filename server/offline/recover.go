package offline

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/settings"
	"github.com/holdfast-db/holdfast/wal"
)

// DataDirs names the data of a member that isn't running, as the member's flags do.
type DataDirs struct {
	Data string // --data-dir
	Log  string // --wal-dir, or ""
}

func (d DataDirs) at(fs disk.FS) datadir.Dirs { return datadir.At(fs, d.Data, d.Log) }

// Place returns the directories that have the member's files. During a move, the directories have only a part of the files.
func (d DataDirs) Place() datadir.Place {
	place, _ := d.at(disk.ReadOnly{}).Find()
	return place
}

// Recovery describes the intact data on a member's disk, and the result of Recover. IDs are hexadecimal, as etcdctl
// prints them.
type Recovery struct {
	Member  string `json:"member_id"`
	Cluster string `json:"cluster_id"`
	// Lineage is "0" if the disk has none. Positions of different lineages can't be compared.
	Lineage string `json:"lineage"`
	// Members counts the members that the disk lists. Only these can join without being added.
	Members int `json:"cluster_members"`
	// Term and Index are those of the last entry that can be used. Of several disks the
	// one with the highest, by term and then index, is furthest on.
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
	// Revision is that of the data, Committed the highest one that the disk knows to be
	// committed.
	Revision  int64 `json:"revision"`
	Committed int64 `json:"committed_revision"`
	// Missing describes the acknowledged data that this disk is known to lack.
	Missing []string `json:"missing,omitempty"`
	// ReadErrors has the first I/O error of each file. Missing data may then be intact.
	ReadErrors []string `json:"read_errors,omitempty"`
	// LaterStart says why the member's other files disagree with the WAL that was read. Missing then has an entry too.
	LaterStart string `json:"later_start,omitempty"`

	// NewCluster and NewRevision are the member's cluster ID and revision after Recover. OldData is the location of its
	// old data.
	NewCluster  string   `json:"new_cluster_id,omitempty"`
	NewRevision int64    `json:"new_revision,omitempty"`
	OldData     []string `json:"old_data,omitempty"`
	// RevisionMin is the lowest revision at which the new cluster continues.
	RevisionMin int64 `json:"min_revision,omitempty"`
}

// ErrLoss: something is known to be missing, and nobody has accepted that.
var ErrLoss = errors.New("this disk lacks acknowledged data")

// PlanRecovery reads a member's disk and changes nothing, save that it completes a Recover
// that was interrupted.
func PlanRecovery(d DataDirs) (r Recovery, err error) {
	err = d.locked(func(fs disk.FS, p datadir.Place) error {
		_, r, err = salvage(fs, p)
		return err
	})
	return r, err
}

// RecoverOptions are the flags of "holdfast recover".
type RecoverOptions struct {
	// AcceptLoss proceeds although acknowledged data is known to be missing.
	AcceptLoss bool
	// RaiseRevision, if not 0, is the least amount by which the revision rises.
	RaiseRevision uint64
}

// Recover makes the first member of a new cluster from a member's disk. The other members
// of the old one join it once they start without data. Until all of the new data is on the
// disk the old one stays as it is; then it is set aside.
func Recover(d DataDirs, o RecoverOptions) (r Recovery, err error) {
	err = d.locked(func(fs disk.FS, p datadir.Place) error {
		earlier := max(storedFloor(fs, p), setAsideRevision(fs, p))
		var found *replica.Salvaged
		if found, r, err = salvage(fs, p); err != nil {
			return err
		}
		if len(r.Missing) > 0 && !o.AcceptLoss {
			return disk.AfterReadErrors(r.ReadErrors, fmt.Errorf("%w: %s", ErrLoss, strings.Join(r.Missing, "; ")))
		}
		if err := recovery.DropPrepared(fs, p.List()...); err != nil {
			return err
		}
		c := replica.DefaultConfig()
		c.FS, c.Rand, c.Lineages = fs, machine.NewRand(), true
		c.Dir, c.LogDir, c.Cluster = recovery.Prepared(p.Files), recovery.Prepared(p.WAL), c.Rand.Uint64()|1
		floor := floorAbove(max(earlier, found.Revision), time.Now())
		c.Initial.Lineage.RevisionFloor = uint64(floor)
		if err := found.Begin(c, cmp.Or(int64(o.RaiseRevision), recoveryRaise(found.Revision))); err != nil {
			return errors.Join(err, recovery.DropPrepared(fs, p.List()...)) // the disk may be full
		}
		r.NewCluster, r.NewRevision, r.RevisionMin = settings.Hex(c.Cluster), found.Revision, max(found.Revision, floor)
		r.OldData, err = d.replace(fs, p, recovery.Replace)
		return err
	})
	return r, err
}

// SetDataAside empties a member's directories, so that it joins its cluster anew. It
// returns where the old data is.
func SetDataAside(d DataDirs) (old []string, err error) {
	err = d.locked(func(fs disk.FS, p datadir.Place) error {
		if err := recovery.DropPrepared(fs, p.List()...); err != nil {
			return err
		}
		old, err = d.replace(fs, p, recovery.SetAside)
		return err
	})
	return old, err
}

// replace runs recovery.Replace or recovery.SetAside. The operator's command overrides a reset or a restore that is
// pending in the older layout, also if a crash interrupts the command.
func (d DataDirs) replace(fs disk.FS, p datadir.Place, move func(disk.FS, ...string) ([]string, error)) (old []string, err error) {
	if err := d.at(fs).CancelPending(); err != nil {
		return nil, errors.Join(err, recovery.DropPrepared(fs, p.List()...))
	}
	return move(fs, p.List()...)
}

// locked runs f while no member can open the directories, after it has completed any interrupted earlier call.
func (d DataDirs) locked(f func(disk.FS, datadir.Place) error) error {
	fs := disk.OS{}
	p, err := d.at(fs).Find()
	if err != nil {
		return err
	}
	exists, err := holdsMember(fs, p)
	if err == nil && !exists && (d.Log == "" || disagreement(fs, p) == nil) { // the explicit flag confirms that the WAL is lost
		err = fmt.Errorf("%w: %s; if the member uses --wal-dir, pass that flag here too", wal.ErrNew, cmp.Or(d.Log, d.Data))
	}
	if err == nil {
		err = fs.MkdirAll(p.WAL)
	}
	if err != nil {
		return err
	}
	err = p.Locked(fs, func() error { return f(fs, p) })
	if errors.Is(err, disk.ErrLocked) {
		return fmt.Errorf("stop the member first: %w", err)
	}
	return err
}

func salvage(fs disk.FS, p datadir.Place) (*replica.Salvaged, Recovery, error) {
	found, r, err := readSalvaged(fs, func(fs disk.FS) (*replica.Salvaged, error) { return replica.Salvage(fs, p.Files, p.WAL) })
	if err != nil {
		return nil, r, err
	}
	if files := disagreement(fs, p); files != nil {
		r.LaterStart, r.Missing = files.Reason, append(r.Missing, writesOfOtherFiles)
	}
	return found, r, nil
}

// disagreement returns the verdict that would stop a start on these directories, or nil.
func disagreement(fs disk.FS, p datadir.Place) (files *recovery.Disagreement) {
	errors.As(recovery.CheckFiles(fs, p.Files, p.WAL), &files)
	return files
}

// writesOfOtherFiles is missing if the member's files disagree.
const writesOfOtherFiles = "any writes that only a newer WAL or a snapshot holds, because the member's files disagree (check --wal-dir)"

func hexID(id raft.NodeID) string { return settings.Hex(uint64(id)) }
