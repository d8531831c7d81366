package tlsfiles

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

const (
	fileBytesMax = 16 << 20  // certificates and keys
	listBytesMax = 256 << 20 // revocation lists

	pipeTimeout = time.Minute     // for the writer of a pipe, which may prompt for a passphrase
	timeCoarse  = 2 * time.Second // the resolution of the coarsest file system's times
	readEvery   = time.Minute     // finds changes that keep a file's identity, size, mode and time
)

// writerWait is how long a named pipe may have no writer. Tests shorten it.
var writerWait = 10 * time.Second

// file caches the content of a path.
type file struct {
	path     string
	bytesMax int64

	content []byte
	err     error       // of the last read; content is nil then
	info    fs.FileInfo // before the last read
	readAt  time.Time
	pipe    bool // the first read found a pipe, whose content can't be read again
}

// refresh reads the file unless it is known to be unchanged, and reports whether the content or
// the error differs from before. A failed read is always repeated.
func (f *file) refresh() (changed bool) {
	if f.pipe {
		return false
	}
	first := f.readAt.IsZero()
	info, err := os.Stat(f.path)
	if err == nil && !first && f.err == nil && f.unchanged(info) {
		return false
	}
	f.info, f.readAt = info, time.Now()
	var content []byte
	if err == nil {
		f.pipe = first && info.Mode()&fs.ModeNamedPipe != 0
		content, err = f.read()
	}
	if named := (*fs.PathError)(nil); errors.As(err, &named) {
		err = named.Err // parseFile adds the path
	}
	changed = first || !bytes.Equal(content, f.content) || fmt.Sprint(err) != fmt.Sprint(f.err)
	f.content, f.err = content, err
	return changed
}

// unchanged is false for a file that was read right after a write, because a second write may have the same time.
func (f *file) unchanged(now fs.FileInfo) bool {
	return os.SameFile(f.info, now) && f.info.Size() == now.Size() && f.info.Mode() == now.Mode() && f.info.ModTime().Equal(now.ModTime()) &&
		f.readAt.Sub(now.ModTime()).Abs() > timeCoarse && time.Since(f.readAt) < readEvery
}

func (f *file) read() ([]byte, error) {
	tooLarge := fmt.Errorf("larger than %d MiB: check the path", f.bytesMax>>20)
	switch {
	case !f.info.Mode().IsRegular() && !f.pipe:
		return nil, errors.New("not a regular file: check the path")
	case f.info.Size() > f.bytesMax:
		return nil, tooLarge
	}
	opened, err := os.OpenFile(f.path, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a blocking open of a pipe has no end
	if err != nil {
		return nil, err
	}
	defer opened.Close()
	_ = opened.SetReadDeadline(time.Now().Add(pipeTimeout)) // fails for a regular file
	content, err := io.ReadAll(io.LimitReader(opened, f.bytesMax+1))
	for began := time.Now(); f.pipe && err == nil && len(content) == 0 && time.Since(began) < writerWait; {
		time.Sleep(20 * time.Millisecond) // a pipe without a writer is empty
		content, err = io.ReadAll(io.LimitReader(opened, f.bytesMax+1))
	}
	switch {
	case err != nil:
		return nil, err
	case f.pipe && len(content) == 0:
		return nil, errors.New("the pipe is empty: start its writer first, or use a regular file")
	case int64(len(content)) > f.bytesMax:
		return nil, tooLarge
	}
	return content, nil
}
