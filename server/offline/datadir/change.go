package datadir

import (
	"errors"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/wal"
)

// Locked runs f while no member can open the directories, after completing an interrupted move of
// the data.
func (d Dirs) Locked(f func() error) error {
	lock, err := wal.Lock(d.FS, d.WAL)
	if err != nil {
		return err
	}
	if err = recovery.CompleteReplacement(d.FS, d.list()...); err == nil {
		err = f()
	}
	return errors.Join(err, lock.Close())
}

// Reset sets the data aside in state Removed, and returns where the data is. The record goes last,
// so the next start repeats an interrupted reset. The caller holds the lock.
func (d Dirs) Reset() (old []string, err error) {
	if err := recovery.DropPrepared(d.FS, d.list()...); err != nil {
		return nil, err
	}
	if old, err = d.startOver(); err != nil {
		return nil, err
	}
	_ = d.FS.Remove(filepath.Join(d.Data, replica.SnapshotDir)) // empty; if it stays, a later import is refused
	return old, recovery.DropNote(d.FS, d.Record())
}

// Import installs the folder's database in state EtcdOnly or MovedIn, and returns where any old data is. prepare
// builds the new data in recovery.Prepared. The caller holds the lock.
//
// The record announces the new WAL before that WAL is installed. After a crash the WAL's
// incarnation therefore tells whether the import has happened.
func (d Dirs) Import(prepare func() error) (old []string, err error) {
	if err := recovery.DropPrepared(d.FS, d.list()...); err != nil {
		return nil, err
	}
	if err = prepare(); err == nil {
		err = d.announceImport()
	}
	if err != nil {
		return nil, errors.Join(err, recovery.DropPrepared(d.FS, d.list()...)) // the disk may be full
	}
	return d.startOver()
}

func (d Dirs) announceImport() error {
	m, loadErr := d.load()
	next := m.marker
	var readErr error
	if !m.movedIn() {
		next = folder{ID: newID()}
		next.Imported, readErr = fingerprintOf(d.Database())
	}
	id, walErr := wal.Identify(d.FS, recovery.Prepared(d.WAL))
	if err := errors.Join(loadErr, readErr, walErr); err != nil {
		return err
	}
	m.record.Importing = &record{folder: next, Incarnation: id.Incarnation}
	return recovery.SaveNote(d.FS, d.Record(), m.record)
}

func (d Dirs) startOver() ([]string, error) {
	old, err := recovery.StartOver(d.FS, d.list()...)
	return slices.DeleteFunc(old, func(dir string) bool {
		_, missing := d.FS.List(dir)
		return missing != nil
	}), err
}
