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
	for _, at := range places {
		if exists, err := holdsMember(fs, DataDirs{Data: at}); err != nil || exists {
			return DataDirs{Data: at}, err
		}
	}
	for _, at := range places {
		notice, err := DataDirs{Data: at}.FolderNotice()
		foreign := identity.CheckForeign(fs, at)
		switch {
		case err == nil && notice != "" && foreign == nil && !hasSnapshots(fs, at):
			return d, fmt.Errorf("%w: %s; %s", wal.ErrNew, at, notice)
		case err == nil && notice != "" && foreign != nil:
			return d, fmt.Errorf("%w: %s", identity.ErrForeign, notice)
		case foreign != nil && !hasSnapshots(fs, at): // otherwise the database was imported, and --wal-dir is missing
			return d, foreign
		}
	}
	return d, explainMissing(fs, d.Data)
}

// findWithLog is FindData for a member with --wal-dir.
func findWithLog(fs disk.FS, d DataDirs) (DataDirs, error) {
	if setAsideName(d.Log) == "" && !holdsCopyOfWAL(fs, d) {
		d.Log = filepath.Join(d.Log, setAsideName(d.Data))
	}
	exists, err := holdsMember(fs, d)
	switch {
	case err != nil || exists:
		return d, err
	case setaside.HasWAL(d.Data):
		return d, fmt.Errorf("%w: %s; %s has a WAL, which the command reads without --wal-dir", wal.ErrNew, d.Log, d.Data)
	case hasSnapshots(fs, d.Data):
		return d, fmt.Errorf("%w: %s; to read snapshots without a WAL, run %s", wal.ErrNew, d.Log, salvageWithoutLog(d.Data))
	}
	return d, fmt.Errorf("%w: %s; check both paths", wal.ErrNew, d.Log)
}

// holdsCopyOfWAL reports whether both directories hold the same WAL. A command that lacked --wal-dir sets the
// snapshots aside with the leftover original, while the current WAL stays in place.
func holdsCopyOfWAL(fs disk.FS, d DataDirs) bool {
	leftover, leftoverErr := wal.Identify(fs, d.Data)
	current, currentErr := wal.Identify(fs, d.Log)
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
func holdsMember(fs disk.FS, d DataDirs) (bool, error) {
	exists, err := wal.Exists(fs, d.log())
	if err != nil || exists {
		return exists, err
	}
	exists, err = recovery.Interrupted(fs, d.Data)
	if errors.Is(err, disk.ErrNotExist) {
		return false, nil
	}
	return exists, err
}

// explainMissing says where the log may be that isn't in dir.
func explainMissing(fs disk.FS, dir string) error {
	names, err := fs.List(dir)
	if err != nil {
		return err
	}
	if copies, err := setaside.List(dir, ""); err == nil && len(copies) > 0 {
		return fmt.Errorf("%w: %s; add the member's --wal-dir if it has one, or pass a directory of set-aside data such as %s", wal.ErrNew, dir, copies[len(copies)-1].Paths[0])
	}
	if hasSnapshots(fs, dir) {
		return fmt.Errorf("%w: %s has only snapshots; add the member's --wal-dir. If there is no WAL, run %s", wal.ErrNew, dir, salvageWithoutLog(dir))
	}
	for _, name := range names {
		if exists, err := wal.Exists(fs, filepath.Join(dir, name)); err == nil && exists {
			return fmt.Errorf("%w: %s; found a WAL in %s", wal.ErrNew, dir, filepath.Join(dir, name))
		}
	}
	return fmt.Errorf("%w: %s; if the member uses --wal-dir, pass that flag here too", wal.ErrNew, dir)
}

func hasSnapshots(fs disk.FS, dir string) bool {
	names, _ := fs.List(filepath.Join(dir, replica.SnapshotDir)) // the folder may be missing
	return slices.ContainsFunc(names, func(name string) bool { return filepath.Ext(name) == ".snap" })
}
