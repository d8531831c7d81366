package offline

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/offline/datadir"
	"github.com/holdfast-db/holdfast/server/offline/setaside"
	"github.com/holdfast-db/holdfast/wal"
)

// FindData returns the directories of the member that somebody means who names dir: its data
// directory, a folder in that one, or its --wal-dir alone. logDir is --wal-dir; "" means that
// it wasn't given. If dir is set-aside data, the WAL is the one that was set aside with it.
func FindData(dir, logDir string) (DataDirs, error) {
	fs := disk.ReadOnly{}
	d := DataDirs{Data: filepath.Clean(dir), Log: logDir}
	if logDir != "" {
		return findWithLog(fs, d)
	}
	places := []string{d.Data}
	for at := d.Data; isInner(filepath.Base(at)); at = filepath.Dir(at) {
		places = append(places, filepath.Dir(at))
	}
	// DIR/member/wal looks like a whole data directory, but the snapshots are outside.
	if parent := filepath.Dir(d.Data); (DataDirs{Data: parent}).Place().WAL == d.Data {
		places = places[1:]
	}
	for _, at := range places {
		if exists, err := (DataDirs{Data: at}).exists(fs); err != nil || exists {
			return DataDirs{Data: at}, err
		}
	}
	for _, at := range places {
		notice, err := DataDirs{Data: at}.FolderNotice()
		foreign := identity.CheckForeign(fs, at)
		switch {
		case err == nil && notice != "" && foreign == nil && !datadir.HasSnapshots(fs, at):
			return d, fmt.Errorf("%w: %s; %s", wal.ErrNew, at, notice)
		case err == nil && notice != "" && foreign != nil:
			return d, fmt.Errorf("%w: %s", identity.ErrForeign, notice)
		}
	}
	return d, explainMissing(fs, d)
}

// findWithLog is FindData for a member with --wal-dir.
func findWithLog(fs disk.FS, d DataDirs) (DataDirs, error) {
	own := DataDirs{Data: d.Data}.Place()
	if setAsideName(d.Log) == "" && !holdsCopyOfWAL(fs, own.WAL, d.Log) {
		d.Log = filepath.Join(d.Log, setAsideName(d.Data))
	}
	exists, err := d.exists(fs)
	switch {
	case err != nil || exists:
		return d, err
	case setaside.HasWAL(own.WAL):
		return d, fmt.Errorf("%w: %s; %s has a WAL, which the command reads without --wal-dir", wal.ErrNew, d.Log, d.Data)
	case datadir.HasSnapshots(fs, own.Files):
		return d, fmt.Errorf("%w: %s; to read snapshots without a WAL, run %s", wal.ErrNew, d.Log, salvageWithoutLog(d.Data))
	}
	return d, fmt.Errorf("%w: %s; check both paths", wal.ErrNew, d.Log)
}

func (d DataDirs) exists(fs disk.FS) (bool, error) {
	p, err := d.at(fs).Find()
	if err != nil {
		return false, err
	}
	return holdsMember(fs, p)
}

// holdsCopyOfWAL reports whether both directories hold the same WAL. A command that lacked --wal-dir sets the
// snapshots aside with the leftover original, while the current WAL stays in place.
func holdsCopyOfWAL(fs disk.FS, own, separate string) bool {
	leftover, leftoverErr := wal.Identify(fs, own)
	current, currentErr := wal.Identify(fs, separate)
	return leftoverErr == nil && currentErr == nil && leftover == current
}

func salvageWithoutLog(dir string) string {
	return "`holdfast salvage " + shellPath(dir) + " FILE --without-log`"
}

// setAsideName returns the name of the set-aside data in dir, or "" if dir holds other data.
func setAsideName(dir string) string {
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	_, name := setaside.Split(dir)
	return name
}

// isInner reports whether a folder of that name lies in a data directory, Holdfast's or etcd's.
func isInner(name string) bool {
	return slices.Contains([]string{replica.SnapshotDir, "wal", "member"}, name)
}

// holdsMember is also true where holdfast recover was interrupted.
func holdsMember(fs disk.FS, p datadir.Place) (bool, error) {
	exists, err := wal.Exists(fs, p.WAL)
	if err != nil || exists {
		return exists, err
	}
	exists, err = recovery.Interrupted(fs, p.Files)
	if errors.Is(err, disk.ErrNotExist) {
		return false, nil
	}
	return exists, err
}

// explainMissing returns an error that suggests other locations of a WAL that isn't in the data directory.
func explainMissing(fs disk.FS, d DataDirs) error {
	dir, files := d.Data, d.Place().Files
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	if copies, err := setaside.List(files, ""); err == nil && len(copies) > 0 {
		return fmt.Errorf("%w: %s; add the member's --wal-dir if it has one, or pass a directory of set-aside data such as %s", wal.ErrNew, dir, copies[len(copies)-1].Paths[0])
	}
	if datadir.HasSnapshots(fs, files) {
		return fmt.Errorf("%w: %s has only snapshots; add the member's --wal-dir. If there is no WAL, run %s", wal.ErrNew, dir, salvageWithoutLog(dir))
	}
	for _, name := range names {
		if exists, err := (DataDirs{Data: filepath.Join(dir, name)}).exists(fs); err == nil && exists {
			return fmt.Errorf("%w: %s; found a WAL in %s", wal.ErrNew, dir, filepath.Join(dir, name))
		}
	}
	return fmt.Errorf("%w: %s; if the member uses --wal-dir, pass that flag here too", wal.ErrNew, dir)
}
