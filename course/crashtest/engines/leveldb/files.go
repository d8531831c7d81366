package leveldb

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/syndtr/goleveldb/leveldb/storage"

	"github.com/holdfast-db/holdfast/vfs"
)

// files is goleveldb's storage on a vfs.FS. goleveldb's own file storage calls package os directly, so files repeats its
// syncs. files omits the fallback copy CURRENT.bak, which names a manifest that goleveldb has already removed.
type files struct{ disk vfs.FS }

const current = "CURRENT"

type noLock struct{}

func (noLock) Unlock() {}

func (files) Lock() (storage.Locker, error) { return noLock{}, nil }
func (files) Log(string)                    {}
func (files) Close() error                  { return nil }

func (s files) SetMeta(fd storage.FileDesc) error {
	pending := fmt.Sprint(current, ".", fd.Num)
	f, err := s.create(pending)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(fd.String()+"\n"), 0); err != nil {
		return err
	}
	if err := f.SyncData(); err != nil {
		return err
	}
	if err := s.disk.Rename(pending, current); err != nil {
		return err
	}
	return s.disk.SyncDir(".")
}

func (s files) GetMeta() (storage.FileDesc, error) {
	r, err := s.open(current)
	if err != nil {
		return storage.FileDesc{}, err
	}
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		return storage.FileDesc{}, err
	}
	fd, ok := parse(strings.TrimSuffix(string(text), "\n"))
	if !ok {
		return fd, &storage.ErrCorrupted{Err: errors.New("CURRENT names no file")}
	}
	return fd, nil
}

func parse(name string) (storage.FileDesc, bool) {
	var number int64
	_, _ = fmt.Sscanf(strings.TrimPrefix(name, "MANIFEST-"), "%d", &number) // the comparison below detects an error
	for _, kind := range []storage.FileType{storage.TypeManifest, storage.TypeJournal, storage.TypeTable, storage.TypeTemp} {
		if fd := (storage.FileDesc{Type: kind, Num: number}); fd.String() == name {
			return fd, true
		}
	}
	return storage.FileDesc{}, false
}

func (s files) List(kinds storage.FileType) (list []storage.FileDesc, err error) {
	names, err := s.disk.List(".")
	for _, name := range names {
		if fd, ok := parse(name); ok && fd.Type&kinds != 0 {
			list = append(list, fd)
		}
	}
	return list, err
}

func (s files) Open(fd storage.FileDesc) (storage.Reader, error) { return s.open(fd.String()) }

func (s files) open(name string) (storage.Reader, error) {
	f, err := s.disk.Open(name)
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, os.ErrNotExist
	} else if err != nil {
		return nil, err
	}
	size, err := f.Size()
	return reader{io.NewSectionReader(f, 0, size), f}, err
}

type reader struct {
	*io.SectionReader
	io.Closer
}

func (s files) Create(fd storage.FileDesc) (storage.Writer, error) {
	f, err := s.create(fd.String())
	if err != nil {
		return nil, err
	}
	return writer{io.NewOffsetWriter(f, 0), f, s.disk, fd.Type == storage.TypeManifest}, nil
}

// create empties an existing file, like O_CREATE|O_TRUNC.
func (s files) create(name string) (vfs.File, error) {
	f, err := s.disk.Create(name)
	if !errors.Is(err, vfs.ErrExist) {
		return f, err
	}
	f, err = s.disk.Open(name)
	if err != nil {
		return nil, err
	}
	return f, f.Truncate(0)
}

type writer struct {
	io.Writer
	file     vfs.File
	disk     vfs.FS
	manifest bool
}

func (w writer) Close() error { return w.file.Close() }

// Sync also syncs the directory of a manifest, and of no other file.
func (w writer) Sync() error {
	if err := w.file.SyncData(); err != nil || !w.manifest {
		return err
	}
	return w.disk.SyncDir(".")
}

func (s files) Remove(fd storage.FileDesc) error { return s.disk.Remove(fd.String()) }

func (s files) Rename(from, to storage.FileDesc) error {
	return s.disk.Rename(from.String(), to.String())
}
