package pebble

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-db/holdfast/course/crashtest"
	holdfast "github.com/holdfast-db/holdfast/vfs"
)

// files is Pebble's file system on the simulated disk.
type files struct {
	vfs.FS // an empty file system in memory, for the methods that only compute paths
	disk   crashtest.Disk
}

// Create replaces an existing file, as Pebble's own file system does.
func (s files) Create(name string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := s.disk.Create(name)
	if errors.Is(err, fs.ErrExist) {
		if err := s.disk.Remove(name); err != nil {
			return nil, err
		}
		f, err = s.disk.Create(name)
	}
	return opened(f, err)
}

func (s files) Open(name string, _ ...vfs.OpenOption) (vfs.File, error) {
	return opened(s.disk.Open(name))
}

func (s files) OpenReadWrite(name string, category vfs.DiskWriteCategory, _ ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.Create(name, category)
	}
	return f, err
}

func (s files) ReuseForWrite(from, to string, _ vfs.DiskWriteCategory) (vfs.File, error) {
	if err := s.disk.Rename(from, to); err != nil {
		return nil, err
	}
	return s.Open(to)
}

func (s files) Stat(name string) (vfs.FileInfo, error) {
	f, err := s.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		if _, notDir := s.disk.List(name); notDir == nil {
			return info{dir: true}, nil
		}
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}

func (s files) OpenDir(name string) (vfs.File, error) {
	return directory{disk: s.disk, name: name}, nil
}
func (s files) Remove(name string) error                 { return s.disk.Remove(name) }
func (s files) Rename(from, to string) error             { return s.disk.Rename(from, to) }
func (s files) MkdirAll(dir string, _ os.FileMode) error { return s.disk.MkdirAll(dir) }
func (s files) List(dir string) ([]string, error)        { return s.disk.List(dir) }
func (s files) Lock(name string) (io.Closer, error)      { return s.disk.Lock(name) }
func (files) Link(_, _ string) error                     { return errors.ErrUnsupported }
func (files) RemoveAll(string) error                     { return errors.ErrUnsupported }
func (files) Unwrap() vfs.FS                             { return nil }

type file struct {
	holdfast.File
	position int64
}

func opened(f holdfast.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &file{File: f}, nil
}

func (f *file) Read(p []byte) (int, error) {
	n, err := f.ReadAt(p, f.position)
	f.position += int64(n)
	if n > 0 && err == io.EOF {
		err = nil
	}
	return n, err
}

func (f *file) Write(p []byte) (int, error) {
	n, err := f.WriteAt(p, f.position)
	f.position += int64(n)
	return n, err
}

func (f *file) Stat() (vfs.FileInfo, error) {
	size, err := f.Size()
	return info{size: size}, err
}

func (f *file) Sync() error { return f.SyncData() }

// SyncTo only starts the writeback, like sync_file_range, and so makes nothing durable.
func (*file) SyncTo(int64) (fullSync bool, err error) { return false, nil }

// Preallocate does nothing, because Pebble's preallocation keeps the file's size.
func (*file) Preallocate(_, _ int64) error { return nil }
func (*file) Prefetch(_, _ int64) error    { return nil }
func (*file) Fd() uintptr                  { return vfs.InvalidFd }

// directory has the two methods that Pebble calls on a directory.
type directory struct {
	vfs.File
	disk crashtest.Disk
	name string
}

// Sync ends the process after an error, because Pebble may panic on a background goroutine.
func (d directory) Sync() error {
	if err := d.disk.SyncDir(d.name); err != nil {
		d.disk.Exit(err.Error())
	}
	return nil
}

func (directory) Close() error { return nil }

type info struct {
	fs.FileInfo
	size int64
	dir  bool
}

func (i info) Size() int64          { return i.size }
func (i info) IsDir() bool          { return i.dir }
func (info) DeviceID() vfs.DeviceID { return vfs.DeviceID{} }
