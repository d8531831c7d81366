package recovery

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// A note is a small JSON file in the data directory. It records an operation in progress or a decision, so that
// the next start can continue from there after a crash.

// LoadNote decodes the named JSON file into v, and reports whether the file exists. The file is a note, which records
// an operation in progress or a decision across restarts.
func LoadNote(fs disk.FS, name string, v any) (found bool, err error) {
	file, err := fs.Open(name)
	if errors.Is(err, disk.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return false, err
	}
	text := make([]byte, size)
	if _, err := file.ReadAt(text, 0); err != nil && size > 0 {
		return false, err
	}
	if err := json.Unmarshal(text, v); err != nil {
		return false, fmt.Errorf("%s %w: %w", name, ErrDamagedNote, err)
	}
	return true, nil
}

// ErrDamagedNote is wrapped by the error that [LoadNote] returns for a file that can't be parsed.
var ErrDamagedNote = errors.New("is damaged (remove the file)")

// SaveNote atomically creates or replaces the named file with the JSON encoding of v. The file is durable when
// SaveNote returns nil.
func SaveNote(fs disk.FS, name string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	temporary := name + ".tmp"
	if err := DropNote(fs, temporary); err != nil {
		return err
	}
	file, err := fs.Create(temporary)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(text, 0)
	if err = errors.Join(err, file.SyncData(), file.Close()); err != nil {
		return err
	}
	if err := fs.Rename(temporary, name); err != nil {
		return err
	}
	return fs.SyncDir(path.Dir(name))
}

// DropNote durably removes a file that SaveNote has written. A missing file is not an error.
func DropNote(fs disk.FS, name string) error {
	if found, err := hasFile(fs, path.Dir(name), path.Base(name)); err != nil || !found {
		return err
	}
	if err := fs.Remove(name); err != nil {
		return err
	}
	return fs.SyncDir(path.Dir(name))
}

func hasFile(fs disk.FS, dir, name string) (bool, error) {
	names, err := fs.List(dir)
	if errors.Is(err, disk.ErrNotExist) {
		return false, nil
	}
	return slices.Contains(names, name), err
}
