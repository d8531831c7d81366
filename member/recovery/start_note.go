package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/wal"
)

// startNote records a start in the data directory, once that start has opened the WAL. The file's name has the boot
// number, so that an older copy that is written over the directory doesn't replace the note.
type startNote struct {
	Incarnation raft.Incarnation `json:"incarnation"`
	Boot        uint64           `json:"boot"`
	// WALDir is the absolute path of a separate WAL directory, or walInData. Release 0.9 omits the field.
	WALDir string `json:"wal_dir"`
	// Peers are the peer URLs through which the member can rejoin without its WAL.
	Peers []string `json:"peers,omitempty"`
}

const (
	startNotePattern = "start-*.json"
	// folderRecord has the fields of a startNote, and is the only evidence that releases 0.9 and 0.10 have left.
	folderRecord = "member.json"
	// MovedRecord is the name of folderRecord after the move to the folder "member". The name matches startNotePattern.
	MovedRecord = "start-record.json"
	walInData   = "."
)

// DefaultWAL returns the WAL directory of a server without --wal-dir, whose other files are in dir.
func DefaultWAL(dir string) string { return path.Join(dir, "wal") }

// walPlace returns the form in which a note records the WAL directory. The result is walInData for a member without
// --wal-dir, whether the WAL is beside the other files or in [DefaultWAL].
func walPlace(dir, logDir string) string {
	if logDir == dir || logDir == DefaultWAL(dir) {
		return walInData
	}
	log, _ := filepath.Abs(logDir) // "" after an error, which means unknown
	return log
}

// ownWAL returns the directory in which a member has a WAL if the member has no --wal-dir.
func ownWAL(fs disk.FS, dir string) string {
	if _, err := wal.Identify(fs, DefaultWAL(dir)); err == nil {
		return DefaultWAL(dir)
	}
	return dir
}

func isStartNote(name string) bool {
	matches, _ := path.Match(startNotePattern, name)
	return matches
}

// loadStarts returns the records of earlier starts. An unreadable note shows only that there was a start.
func loadStarts(fs disk.FS, dir, logDir string) (starts []startNote) {
	names, _ := fs.List(dir) // the start reports this error
	notes := slices.DeleteFunc(names, func(name string) bool { return !isStartNote(name) })
	if len(notes) == 0 {
		notes = []string{folderRecord}
	}
	for _, name := range notes {
		var n startNote
		if _, err := LoadNote(fs, path.Join(dir, name), &n); err != nil {
			n = startNote{}
		}
		isRecord := name == folderRecord || name == MovedRecord
		if isRecord && n.Incarnation == 0 {
			continue
		}
		// folderRecord is written before the WAL is opened, so its last boot counts only against a leftover original.
		if leftover := walPlace(dir, logDir) == walInData && n.WALDir != walInData && n.WALDir != ""; isRecord && !leftover {
			n.Boot = max(n.Boot, 1) - 1
		}
		starts = append(starts, n)
	}
	return starts
}

// noteStart records this start. On a full disk the older note stays, which causes no disagreement.
func (s *starter) noteStart() error {
	opened := s.result.Replica.Recovered()
	name := fmt.Sprintf("start-%d.json", opened.Boot)
	peers := slices.DeleteFunc(slices.Clone(s.set.Others), func(u string) bool { return slices.Contains(s.called, u) })
	note := startNote{opened.Incarnation, opened.Boot, walPlace(s.cfg.Dir, s.cfg.LogDir), peers}
	err := SaveNote(s.fs, path.Join(s.cfg.Dir, name), note)
	if err == nil {
		err = forgetStarts(s.fs, s.cfg.Dir, name)
	}
	if errors.Is(err, disk.ErrNoSpace) {
		return nil
	}
	return err
}

// Close closes the replica. A duplicate process takes its start back in the WAL, so Close then removes the start's note.
func (s *Started) Close() (err error) {
	if s.Replica.StartTakenBack() {
		err = forgetStarts(s.Config.FS, s.Config.Dir, "")
	}
	return errors.Join(err, s.Replica.Close())
}

// unbindFolderRecord removes the disk ID from folderRecord, so that the record is no evidence of a lost WAL.
func unbindFolderRecord(fs disk.FS, dir string) error {
	var fields map[string]json.RawMessage
	if found, _ := LoadNote(fs, path.Join(dir, folderRecord), &fields); !found {
		return nil // an unreadable record is no evidence either
	}
	delete(fields, "incarnation")
	return SaveNote(fs, path.Join(dir, folderRecord), fields)
}

// forgetStarts removes the start notes in dir, except the named note, which supersedes folderRecord.
func forgetStarts(fs disk.FS, dir, keep string) error {
	names, err := fs.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		switch {
		case err != nil: // joined with a later ErrNoSpace, an I/O error would be taken for a full disk
			return err
		case name == folderRecord && keep == "":
			err = unbindFolderRecord(fs, dir)
		case name == folderRecord, name != keep && isStartNote(strings.TrimSuffix(name, ".tmp")):
			err = DropNote(fs, path.Join(dir, name))
		}
	}
	return err
}
