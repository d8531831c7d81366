package disk

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// ErrUnreadable means that a stopped member's data looks incomplete because reads have failed.
// The data may be intact, so no loss should be accepted before the disk has been checked.
var ErrUnreadable = errors.New("the disk returned I/O errors, so the data may be intact")

// ReadErrors is an FS that records failed reads. WAL recovery and the choice of a snapshot continue past a
// failed read as they do past corruption, so their results don't distinguish the two.
type ReadErrors struct {
	FS

	mu    sync.Mutex
	first map[string]error // by file name
}

// RecordReadErrors wraps fs to record its failed reads.
func RecordReadErrors(fs FS) *ReadErrors {
	return &ReadErrors{FS: fs, first: map[string]error{}}
}

// Open implements FS.
func (fs *ReadErrors) Open(name string) (File, error) {
	file, err := fs.FS.Open(name)
	if err != nil {
		return nil, fs.record(name, err)
	}
	return readErrorFile{file, fs, name}, nil
}

// record stores err if it is the file's first I/O error, and returns it.
func (fs *ReadErrors) record(name string, err error) error {
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, ErrNotExist) {
		return err
	}
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.first[name] == nil {
		fs.first[name] = err
	}
	return err
}

// Failed returns the first error of each file. The operating system's errors name the file.
func (fs *ReadErrors) Failed() (texts []string) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(fs.first)) {
		texts = append(texts, fs.first[name].Error())
	}
	return texts
}

// AfterReadErrors wraps err in ErrUnreadable and lists the failed reads that may have caused it. Without failed reads,
// it returns err unchanged.
func AfterReadErrors(failed []string, err error) error {
	if err == nil || len(failed) == 0 {
		return err
	}
	return fmt.Errorf("%w: %s. Check the disk and repeat the command before you accept any loss.\nWithout the unreadable data: %w",
		ErrUnreadable, strings.Join(failed, "; "), err)
}

type readErrorFile struct {
	File
	fs   *ReadErrors
	name string
}

func (f readErrorFile) ReadAt(p []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(p, offset)
	return n, f.fs.record(f.name, err)
}

func (f readErrorFile) Size() (int64, error) {
	size, err := f.File.Size()
	return size, f.fs.record(f.name, err)
}
