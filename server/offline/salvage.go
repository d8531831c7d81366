package offline

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
	"github.com/holdfast-db/holdfast/server/settings"
)

// SalvageOptions selects the source and the destination of Salvage.
type SalvageOptions struct {
	// File is the snapshot to make. It must not lie in the member's directories.
	File string
	// WithoutLog takes the newest sound snapshot alone: the log is lost as a whole.
	WithoutLog bool
	// AcceptLoss proceeds although the member's files disagree.
	AcceptLoss bool
}

// SalvageResult describes the file that Salvage has written.
type SalvageResult struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
	Keys  int64  `json:"keys"`
	Recovery
}

// Salvage writes the intact data of a stopped member as a snapshot in etcd's format. It changes nothing in the member's
// directories.
func Salvage(d DataDirs, o SalvageOptions) (SalvageResult, error) {
	if err := d.checkOutside(o.File); err != nil {
		return SalvageResult{}, err
	}
	r := SalvageResult{File: o.File}
	found, described, err := d.readIntact(o.WithoutLog)
	if err != nil {
		return r, err
	}
	r.Recovery, r.Keys = described, found.View().KV.Keys()
	if r.LaterStart != "" && !o.AcceptLoss {
		return r, fmt.Errorf("%w: %s", ErrLoss, writesOfOtherFiles)
	}
	r.Bytes, err = interchange.Save(o.File, found.View())
	return r, err
}

func (d DataDirs) readIntact(withoutLog bool) (found *replica.Salvaged, r Recovery, err error) {
	if withoutLog {
		p, err := d.at(disk.ReadOnly{}).Find()
		if err != nil {
			return nil, r, err
		}
		return readSalvaged(disk.ReadOnly{}, func(fs disk.FS) (*replica.Salvaged, error) { return replica.SalvageSnapshot(fs, p.Files) })
	}
	err = d.lockedForReading(func(fs disk.FS, p datadir.Place) error {
		found, r, err = salvage(fs, p)
		return err
	})
	return found, r, err
}

// readSalvaged calls read, and describes the result together with the reads that failed.
func readSalvaged(fs disk.FS, read func(disk.FS) (*replica.Salvaged, error)) (*replica.Salvaged, Recovery, error) {
	reads := disk.RecordReadErrors(fs)
	found, err := read(reads)
	if err != nil {
		return nil, Recovery{}, disk.AfterReadErrors(reads.Failed(), err)
	}
	r := describeSalvaged(found)
	r.ReadErrors = reads.Failed()
	return found, r, nil
}

func (d DataDirs) checkOutside(file string) error {
	file, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	for _, dir := range append(d.Place().List(), d.Data) {
		inside, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		if strings.HasPrefix(file, inside+string(filepath.Separator)) {
			return fmt.Errorf("%s is inside %s, which must not be modified: write the snapshot elsewhere", file, dir)
		}
	}
	return nil
}

func describeSalvaged(s *replica.Salvaged) Recovery {
	return Recovery{
		Member: hexID(s.Member), Cluster: settings.Hex(s.Cluster), Term: uint64(s.Last.Term), Index: uint64(s.Last.Index),
		Revision: s.Revision, Committed: s.Committed, Missing: s.Missing, Lineage: settings.Hex(s.Configuration().Lineage.ID),
		Members: len(s.Configuration().Members),
	}
}
