package backup

import (
	"cmp"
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
	"github.com/holdfast-db/holdfast/member/feed"
	"github.com/holdfast-db/holdfast/server/offline/interchange"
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

// indexEntry adds the fields that are no part of the output. An index of release 0.9 or older lacks them.
type indexEntry struct {
	backupRecord
	// Position is that of the source's log just after the backup, or zero.
	Position feed.Position `json:"position,omitzero"`
	// ContinuedBy names the later backup whose contents were found to agree with this backup's.
	ContinuedBy string `json:"continued_by,omitempty"`
	// MayBeStale says that no quorum confirmed the backup. Its source may merely have lagged, so the backup neither
	// continues an earlier backup nor shows a break.
	MayBeStale bool `json:"may_be_stale,omitempty"`

	verified   bool // by this process
	unreadable bool // the disk has failed a read, so the comparison must be repeated
}

// backupIndex lists a directory's backups in the order in which they were taken, which differs
// from the order of their names if the clock was set back. The directory is locked.
type backupIndex struct {
	Backups    []indexEntry `json:"backups"`
	dir        string
	damage     error    // why the stored index was ignored
	adopted    []string // files without a record
	unreadable []protectedBackup
}

// loadBackupIndex reads the index and reconciles it with the files, except the new backup. A damaged index counts as
// lost: a refusal would end rotation until the disk is full.
func loadBackupIndex(dir, newName string) (*backupIndex, error) {
	x := &backupIndex{dir: dir}
	text, err := os.ReadFile(x.path(backupIndexFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s is unreadable (%w): correct its permissions, or remove that file", x.path(backupIndexFile), err)
	}
	if err == nil {
		x.decode(text)
	}
	names, err := disk.OS{}.List(dir)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name == newName || !isBackup(name) })
	x.dropMissing(names)
	for _, name := range names {
		if !slices.ContainsFunc(x.Backups, func(b indexEntry) bool { return b.Name == name }) {
			x.adopt(name)
		}
	}
	return x, nil
}

func (x *backupIndex) path(name string) string { return filepath.Join(x.dir, name) }

func (x *backupIndex) decode(text []byte) {
	if err := json.Unmarshal(text, x); err != nil {
		x.Backups = nil
		x.damage = fmt.Errorf("the backup was saved, but %s was damaged (%w), and has been replaced: check that disk", x.path(backupIndexFile), err)
	}
}

// dropMissing removes the entries of files that are gone. If such a file was the last of its history, the backups
// that it continued take that place.
func (x *backupIndex) dropMissing(names []string) {
	for i, gone := range slices.Backward(x.Backups) {
		if slices.Contains(names, gone.Name) {
			continue
		}
		for _, before := range x.predecessors(i) {
			before.Protected = cmp.Or(before.Protected, gone.Protected)
		}
		x.Backups = slices.Delete(x.Backups, i, i+1)
	}
}

// adopt lists a backup that an older release wrote, or that somebody copied into the directory.
func (x *backupIndex) adopt(name string) {
	found, err := interchange.Verify(x.path(name))
	if err != nil {
		x.unreadable = append(x.unreadable, protectedBackup{name, keptUnreadable})
		return
	}
	at := slices.IndexFunc(x.Backups, func(b indexEntry) bool { return b.Name > name })
	if at < 0 {
		at = len(x.Backups)
	}
	x.Backups = slices.Insert(x.Backups, at, indexEntry{backupRecord: backupRecord{Name: name, Revision: found.Revision}, verified: true})
	x.adopted = append(x.adopted, name)
}

// predecessors returns the backups whose successor is at position i, oldest first.
func (x *backupIndex) predecessors(i int) (list []*indexEntry) {
	for j := range i {
		if x.successor(j) == &x.Backups[i] {
			list = append(list, &x.Backups[j])
		}
	}
	return list
}

// successor returns the next confirmed backup with the same IDs, or nil.
func (x *backupIndex) successor(i int) *indexEntry {
	for j := i + 1; j < len(x.Backups); j++ {
		if x.Backups[j].History == x.Backups[i].History && !x.Backups[j].MayBeStale {
			return &x.Backups[j]
		}
	}
	return nil
}

func (x *backupIndex) save() error {
	name := x.path(backupIndexFile)
	file, err := durable.CreatePart(name+".part", 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(file).Encode(x), durable.Sync(file), file.Close()); err != nil {
		return err
	}
	return durable.Rename(file.Name(), name)
}

// isBackup reports whether a name is one that this command gives.
func isBackup(name string) bool {
	middle, found := strings.CutPrefix(name, backupPrefix)
	middle, ended := strings.CutSuffix(middle, backupSuffix)
	_, err := time.Parse(backupTime, middle)
	return found && ended && err == nil
}
