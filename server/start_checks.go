package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server/internal/identity"
	"github.com/holdfast-db/holdfast/server/internal/machine"
	"github.com/holdfast-db/holdfast/wal"
)

// ErrImportIncomplete is returned by Start while an import or a restore has not finished.
var ErrImportIncomplete = errors.New("an import or restore was interrupted or is still running")

// checkDataDir refuses a start that would not serve the data that the operator put in place.
func (s *Server) checkDataDir() error {
	hasWAL, err := wal.Exists(s.fs, s.settings.WALDir)
	hasWAL = hasWAL || err != nil // recovery reports or repairs an unreadable WAL
	if err := s.checkInstalled(hasWAL); err != nil {
		return err
	}
	if err := s.checkSecondWAL(); err != nil {
		return err
	}
	return s.checkEtcdFolder(hasWAL)
}

// checkSecondWAL looks for a WAL in the data directory of a member with a separate WAL directory.
// Two cases only cause a warning, because released members run that way: the original of a WAL
// that was copied to the WAL directory, and a WAL without a lineage.
func (s *Server) checkSecondWAL() error {
	dir, walDir := s.settings.DataDir, s.settings.WALDir
	dirInfo, _ := os.Stat(dir) // SameFile is false after an error
	walInfo, _ := os.Stat(walDir)
	if dir == walDir || os.SameFile(dirInfo, walInfo) {
		return nil
	}
	used, usedErr := wal.Identify(s.fs, walDir)
	second, secondErr := wal.Identify(s.fs, dir)
	if moving, _ := recovery.Interrupted(s.fs, dir); moving || usedErr != nil || secondErr != nil {
		return nil // recovery handles a missing or unreadable WAL, and completes a move
	}
	if config, _ := wal.LastKnown(s.fs, dir); second == used || config.Lineage.ID == 0 && config.Lineage.Origin != raft.Restored {
		s.log.Warn("the data directory holds a second WAL, which is not used; if a restore lacked --wal-dir, repeat the restore with that flag, otherwise move super, *.wal and *.spare out of the data directory",
			"data-dir", dir, "wal-dir", walDir)
		return nil
	}
	return fmt.Errorf("--data-dir %s and --wal-dir %s hold different WALs, as after a restore or a start without --wal-dir: repeat the restore with --wal-dir, or compare `holdfast check %s` with and without --wal-dir; "+
		"to use the WAL directory, move super, *.wal and *.spare out of the data directory; to use the other WAL, omit --wal-dir", dir, walDir, shellPath(dir))
}

func (s *Server) checkInstalled(hasWAL bool) error {
	dir := s.settings.DataDir
	names, err := s.fs.List(dir)
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	var leftovers []string
	for _, name := range names {
		if name == installMarkerFile || scratchName.MatchString(name) {
			leftovers = append(leftovers, shellPath(filepath.Join(dir, name)))
		}
	}
	if len(leftovers) == 0 || hasWAL && !slices.Contains(names, installMarkerFile) {
		return nil
	}
	action := "repeat the holdfast import or holdfast restore command"
	if command := markedCommand(s.fs, dir); command != "" {
		action = "run `" + command + "`"
	}
	return fmt.Errorf("%w in %s: to finish, %s; to start with whatever the directory holds instead, run `rm -r %s`",
		ErrImportIncomplete, dir, action, strings.Join(leftovers, " "))
}

// checkEtcdFolder refuses to ignore etcd's member folder, which `etcdutl snapshot restore` creates.
func (s *Server) checkEtcdFolder(hasWAL bool) error {
	dir := s.settings.DataDir
	if found, err := hasEtcdData(s.fs, dir); err != nil || !found {
		return err
	}
	moved := freeEtcdFolder(dir)
	move := moveEtcdFolder(dir, moved)
	if hasWAL && s.importedInPlace() {
		s.log.Warn("etcd's member folder predates this member's data and is not used; move the folder away", "command", move)
		return nil
	}
	load := installation{command: importCommand, file: etcdDatabase(moved), set: s.settings, options: ImportOptions{Unchecked: true}}
	if hasWAL {
		load.command = restoreCommand
	}
	return fmt.Errorf("%w: Holdfast does not read %s; to serve that database, stop all members, give each the same copy, and run `%s && %s`; to start without that database, run only the mv",
		ErrForeign, etcdDatabase(etcdFolder(dir)), move, load.commandLine())
}

// importedInPlace reports whether etcd's folder has been untouched since before the member's data
// was created, as after an import into etcd's own data directory.
func (s *Server) importedInPlace() bool {
	folder := etcdFolder(s.settings.DataDir)
	lock, err := os.Stat(filepath.Join(s.settings.WALDir, lockFile))
	if err != nil || !machine.UnchangedSince(folder, lock.ModTime()) {
		return false
	}
	_, err = os.Stat(etcdDatabase(folder))
	return errors.Is(err, os.ErrPermission) || machine.UnchangedSince(etcdDatabase(folder), lock.ModTime())
}

func hasEtcdData(fs disk.FS, dir string) (bool, error) {
	err := identity.CheckForeign(fs, dir)
	if errors.Is(err, ErrForeign) || errors.Is(err, os.ErrPermission) { // etcd's user owns the folder
		return true, nil
	}
	return false, err
}

func etcdFolder(dir string) string      { return filepath.Join(dir, "member") }
func etcdDatabase(folder string) string { return filepath.Join(folder, "snap", "db") }

func moveEtcdFolder(dir, to string) string {
	return "mv " + shellPath(etcdFolder(dir)) + " " + shellPath(to)
}

// freeEtcdFolder returns an unused name for etcd's folder: mv would nest it in an existing directory.
func freeEtcdFolder(dir string) string {
	for n := 1; ; n++ {
		name := filepath.Join(dir, fmt.Sprintf("etcd-member-%d", n))
		if _, err := os.Lstat(name); err != nil {
			return name
		}
	}
}
