package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/internal/cli/conn"
	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/durable"
	"github.com/holdfast-db/holdfast/server"
)

// backupIndexFile records which history each backup belongs to: etcd's snapshot format has no
// place for a cluster ID or a lineage ID.
const backupIndexFile = ".holdfast-backups.json"

type backupRecord struct {
	Name string `json:"name"`
	conn.History
	Revision int64 `json:"revision"`
	// Protected is the reason why rotation must never remove the backup. The reason is stored
	// because the later backups that showed it are rotated away.
	Protected string `json:"protected,omitempty"`
}

// Reasons why rotation keeps a backup beyond --keep.
const (
	keptOtherHistory   = "other-history"
	keptUnknownHistory = "unknown-history"
	keptHigherRevision = "higher-revision"
	keptUnreadable     = "unreadable"
)

type protectedBackup struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// backupIndex lists a directory's backups in the order in which they were taken, which differs
// from the order of their names if the clock was set back. The directory is locked.
type backupIndex struct {
	Backups    []backupRecord `json:"backups"`
	dir        string
	unreadable []protectedBackup
}

// loadBackupIndex reads the index and reconciles it with the files, except the new backup.
func loadBackupIndex(dir, newName string) (*backupIndex, error) {
	x := &backupIndex{dir: dir}
	text, err := os.ReadFile(filepath.Join(dir, backupIndexFile))
	if err == nil {
		err = json.Unmarshal(text, x)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is unreadable (%w): move the backups that must stay out of the directory, then remove that file", filepath.Join(dir, backupIndexFile), err)
	}
	names, err := disk.OS{}.List(dir)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == newName || !isBackup(name) })
	x.Backups = slices.DeleteFunc(x.Backups, func(b backupRecord) bool { return !slices.Contains(names, b.Name) })
	for _, name := range names {
		if !slices.ContainsFunc(x.Backups, func(b backupRecord) bool { return b.Name == name }) {
			x.adopt(name)
		}
	}
	return x, nil
}

// adopt lists a backup that an older release wrote, or that somebody copied into the directory.
func (x *backupIndex) adopt(name string) {
	found, err := server.VerifySnapshot(filepath.Join(x.dir, name))
	if err != nil {
		x.unreadable = append(x.unreadable, protectedBackup{name, keptUnreadable})
		return
	}
	at := slices.IndexFunc(x.Backups, func(b backupRecord) bool { return b.Name > name })
	if at < 0 {
		at = len(x.Backups)
	}
	x.Backups = slices.Insert(x.Backups, at, backupRecord{Name: name, Revision: found.Revision})
}

// add appends the new backup and returns the backup before it, or the zero record.
func (x *backupIndex) add(added backupRecord) (previous backupRecord) {
	if n := len(x.Backups); n > 0 {
		previous = x.Backups[n-1]
	}
	x.Backups = append(x.Backups, added)
	for i := range len(x.Backups) - 1 {
		switch b, next := &x.Backups[i], x.successor(i); {
		case next != nil && next.Revision < b.Revision:
			b.Protected = keptHigherRevision
		case next == nil && b.Cluster == "":
			b.Protected = keptUnknownHistory
		}
	}
	return previous
}

// successor returns the next backup of the same history, or nil.
func (x *backupIndex) successor(i int) *backupRecord {
	for j := i + 1; j < len(x.Backups); j++ {
		if x.Backups[j].History == x.Backups[i].History {
			return &x.Backups[j]
		}
	}
	return nil
}

// expired divides the backups before the newest keep (0: all) into those that a later backup of
// the same history supersedes, and those that must stay.
func (x *backupIndex) expired(keep int) (remove []string, protected []protectedBackup) {
	for i := 0; keep > 0 && i < len(x.Backups)-keep; i++ {
		switch b := x.Backups[i]; {
		case b.Protected != "":
			protected = append(protected, protectedBackup{b.Name, b.Protected})
		case x.successor(i) == nil:
			protected = append(protected, protectedBackup{b.Name, keptOtherHistory})
		default:
			remove = append(remove, b.Name)
		}
	}
	return remove, append(protected, x.unreadable...)
}

func (x *backupIndex) save() error {
	name := filepath.Join(x.dir, backupIndexFile)
	file, err := durable.CreatePart(name+".part", 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(x), durable.Sync(file), file.Close()); err != nil {
		return err
	}
	return durable.Rename(file.Name(), name)
}

// rotate records the new backup, and only then removes superseded backups.
func (r *backupResult) rotate(keep int) error {
	dir, name := filepath.Dir(r.File), filepath.Base(r.File)
	x, err := loadBackupIndex(dir, name)
	if err != nil {
		return err
	}
	previous := x.add(backupRecord{Name: name, History: r.History, Revision: r.Revision})
	if r.ForeignTo(previous.History) {
		r.HistoryChangedFrom = &previous
	}
	if previous.Revision > r.Revision {
		r.WentBackFrom = &previous
	}
	if err := x.save(); err != nil {
		return err
	}
	remove, protected := x.expired(keep)
	for _, old := range remove {
		if err := os.Remove(filepath.Join(dir, old)); err != nil {
			return err
		}
	}
	r.Kept, r.Removed, r.Protected = len(x.Backups)+len(x.unreadable)-len(remove), remove, protected
	return durable.SyncName(r.File)
}

// isBackup reports whether a name is one that this command gives.
func isBackup(name string) bool {
	middle, found := strings.CutPrefix(name, backupPrefix)
	middle, ended := strings.CutSuffix(middle, backupSuffix)
	_, err := time.Parse(backupTime, middle)
	return found && ended && err == nil
}
