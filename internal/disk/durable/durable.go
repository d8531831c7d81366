// Package durable makes the outputs of commands durable: when a function returns nil, the file's content, owner, mode
// and name survive a power failure. A member's own files use package disk instead, which tolerates no missing sync.
//
// An output can be anywhere, so the functions skip the syncs that can't exist: those of pipes and devices, and those that
// a file system doesn't implement. Every other failed sync is an error.
package durable

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/disk"
)

// WriteFile is os.WriteFile. The file is written in place, so links, the owner and the mode stay, and an interruption can
// leave a part of the data.
func WriteFile(name string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return cmp.Or(err, Close(f))
}

// WriteNew writes a file that must not exist. If the file system has hard links, the name appears only when the data is
// complete, so an interrupted command can be repeated.
func WriteNew(name string, data []byte, mode fs.FileMode) error {
	temporary := parent(name) + ".holdfast-" + rand.Text()
	err := create(temporary, data, mode)
	if err == nil {
		err = os.Link(temporary, name)
		_ = os.Remove(temporary) // a file that stays only takes space
	}
	if err != nil {
		err = create(name, data, mode) // works without links, or returns an error with the caller's name
	}
	if err != nil {
		return err
	}
	return SyncName(name)
}

// create writes and syncs a new file, but not its name. After an error, the file doesn't exist.
func create(name string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	err = errors.Join(err, Sync(f), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return nil
}

// CreatePart creates the temporary file of an output, for [Rename]. The leftover of an interrupted command is removed
// first, because that file may have another owner or mode.
func CreatePart(name string, mode fs.FileMode) (*os.File, error) {
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
}

// Close syncs a file that was written under its final name, closes the file, and syncs the name.
func Close(f *os.File) error {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return f.Close()
	}
	err = errors.Join(Sync(f), f.Close())
	if err != nil {
		return err
	}
	target, err := filepath.EvalSymlinks(f.Name())
	if err != nil {
		return nil // /dev/stdout can lead to a file that has no name for this process
	}
	return SyncName(target)
}

// Rename is os.Rename for a file that the caller has synced. If only the sync fails, the file has its new name.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return SyncName(to)
}

// MkdirAll is os.MkdirAll.
func MkdirAll(dir string, mode fs.FileMode) error {
	var missing []string
	for d := filepath.Clean(dir); d != filepath.Dir(d) && !exists(d); d = filepath.Dir(d) {
		missing = append(missing, d)
	}
	if err := os.MkdirAll(dir, mode); err != nil {
		return err
	}
	for _, d := range missing {
		if !exists(d) {
			continue // Clean has resolved ".." after a symbolic link differently than the kernel
		}
		if err := SyncName(d); err != nil {
			return err
		}
	}
	return nil
}

func exists(name string) bool {
	_, err := os.Lstat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// Sync syncs the content, owner and mode of an open file or directory.
func Sync(f *os.File) error { return unlessUnsupported(f.Sync()) }

// SyncName syncs the directory that contains name, and so every creation, rename and removal in that directory.
func SyncName(name string) error {
	err := disk.OS{}.SyncDir(parent(name))
	if errors.Is(err, fs.ErrPermission) { // a directory can be writable, but not readable
		err = syncFileSystem(name)
	}
	return unlessUnsupported(err)
}

// parent returns the directory of name, with a final separator. Unlike filepath.Dir, it leaves ".." to the kernel.
func parent(name string) string {
	dir, _ := filepath.Split(name)
	return cmp.Or(dir, "."+string(filepath.Separator))
}

// unlessUnsupported drops the errors with which file systems say that they don't implement a sync.
func unlessUnsupported(err error) error {
	if errors.Is(err, errors.ErrUnsupported) || platform.Is(err, syscall.EINVAL, syscall.EBADF) {
		return nil
	}
	return err
}
