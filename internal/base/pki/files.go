package pki

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-db/holdfast/internal/disk/durable"
)

// File is the content to write to a path.
type File struct {
	Path    string
	Content []byte
	Mode    os.FileMode // applies only if the file is new
}

// staged is a file whose content is complete under a temporary name.
type staged struct {
	path, temporary string
	backup          string      // a temporary copy of the previous file; empty if the file is new
	dir             fs.FileInfo // the directory of the previous file; nil if the file is new
}

// sameEntry is [SamePath] without system calls, because WriteAll compares each pair of files.
func (s staged) sameEntry(other staged) bool {
	return s.dir != nil && other.dir != nil && filepath.Base(s.path) == filepath.Base(other.path) && os.SameFile(s.dir, other.dir)
}

// WriteAll replaces all the files, in their order, or after an error none of them. An existing file
// keeps its owner, group and mode. A symbolic link stays, and its target is replaced. After a crash,
// the first files are replaced, and the others are complete under the names that [Staged] returns.
func WriteAll(files []File) error {
	all := make([]staged, len(files))
	defer func() {
		for _, s := range all {
			s.discard()
		}
	}()
	for i, f := range files {
		if err := all[i].prepare(f); err != nil {
			return fmt.Errorf("cannot write %s, so no file was changed: %w", f.Path, err)
		}
		if same := slices.IndexFunc(all[:i], all[i].sameEntry); same >= 0 {
			return fmt.Errorf("%s and %s are the same file, but need different contents: replace the link with a copy", files[same].Path, f.Path)
		}
	}
	for _, s := range all {
		if err := durable.SyncName(s.temporary); err != nil {
			return fmt.Errorf("cannot write %s, so no file was changed: %w", s.path, err)
		}
	}
	return commit(all)
}

// Staged returns the temporary files that an interrupted WriteAll has left for path.
func Staged(path string) (names []string) {
	entries, _ := os.ReadDir(filepath.Dir(path)) // an unreadable directory offers none
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), temporaryPrefix(path)) {
			names = append(names, filepath.Join(filepath.Dir(path), e.Name()))
		}
	}
	return names
}

func temporaryPrefix(path string) string { return "." + filepath.Base(path) + "-" }

// discard removes the temporary files that were not renamed. The sync keeps the copy of an old key from returning.
func (s staged) discard() {
	_ = os.Remove(s.temporary)
	if os.Remove(s.backup) == nil {
		_ = durable.SyncName(s.path)
	}
}

func (s *staged) prepare(f File) (err error) {
	if _, err = os.Lstat(f.Path); errors.Is(err, fs.ErrNotExist) {
		s.path = f.Path
		s.temporary, err = writeTemporary(f.Path, f.Content, f.Mode, nil)
		return err
	}
	if s.path, err = filepath.EvalSymlinks(f.Path); err != nil {
		return err
	}
	info, err := os.Stat(s.path)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	if s.dir, err = os.Stat(filepath.Dir(s.path)); err != nil {
		return err
	}
	previous, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}
	if s.backup, err = writeTemporary(s.path, previous, info.Mode(), info); err == nil {
		s.temporary, err = writeTemporary(s.path, f.Content, info.Mode(), info)
	}
	return err
}

// commit renames the staged files. A rename can still fail, for example onto a mount point; commit
// then restores the files that it has replaced.
func commit(all []staged) error {
	for i, s := range all {
		err := durable.Rename(s.temporary, s.path)
		if err == nil {
			continue
		}
		renamed := all[:i]
		if !errors.As(err, new(*os.LinkError)) { // only the sync has failed
			renamed = all[:i+1]
		}
		var undo error
		for _, done := range renamed {
			if done.backup == "" {
				undo = errors.Join(undo, os.Remove(done.path))
			} else {
				undo = errors.Join(undo, durable.Rename(done.backup, done.path))
			}
		}
		if undo != nil {
			return fmt.Errorf("cannot replace %s (%w), or restore the other files (%w): remove the cause, and repeat the command", s.path, err, undo)
		}
		return fmt.Errorf("cannot replace %s, so no file was changed: %w", s.path, err)
	}
	return nil
}

// SamePath reports whether two paths lead to the same directory entry. Hard links are different
// entries, because a rename separates them.
func SamePath(a, b string) bool {
	a, errA := filepath.EvalSymlinks(a)
	b, errB := filepath.EvalSymlinks(b)
	if errA != nil || errB != nil || filepath.Base(a) != filepath.Base(b) {
		return false
	}
	dirA, errA := os.Stat(filepath.Dir(a))
	dirB, errB := os.Stat(filepath.Dir(b))
	return errA == nil && errB == nil && os.SameFile(dirA, dirB)
}

// Replace writes a file under a temporary name and renames it to path.
func Replace(path string, content []byte, mode os.FileMode) error {
	temporary, err := writeTemporary(path, content, mode, nil)
	defer os.Remove(temporary) // fails, without harm, once it was renamed
	if err == nil {
		err = durable.Rename(temporary, path)
	}
	if err != nil {
		return fmt.Errorf("pki: write %s: %w", path, err)
	}
	return nil
}

// writeTemporary writes a file beside path, with the owner of ownerOf unless that is nil. The caller
// removes the file, also after an error.
func writeTemporary(path string, content []byte, mode os.FileMode, ownerOf fs.FileInfo) (name string, err error) {
	f, err := os.CreateTemp(filepath.Dir(path), temporaryPrefix(path)+"*")
	if err != nil {
		return "", err
	}
	if _, err = f.Write(content); err == nil && ownerOf != nil {
		err = copyOwner(f, ownerOf)
	}
	return f.Name(), errors.Join(err, f.Chmod(mode), durable.Sync(f), f.Close())
}
