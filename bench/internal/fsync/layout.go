package fsync

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"time"
	"unsafe"

	"github.com/holdfast-db/holdfast/bench/internal/harness"
	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// layout is the state of a file's blocks before a record is written into them.
type layout string

const (
	recycled   layout = "recycled"    // they hold old records, as in a segment that Holdfast's log uses again
	zeroFilled layout = "zero-filled" // they were written with zeros and synced
	fallocated layout = "fallocated"  // they are reserved, but were never written
	appended   layout = "append"      // there are none: the file grows with each write
)

var layouts = []layout{recycled, zeroFilled, fallocated, appended}

const (
	blockBytes  = 4096     // a write is whole blocks of this size, as in Holdfast's log
	recordBytes = 1024     // a put with its key, value and header
	fileBytes   = 32 << 20 // a round ends when its file is full; tests have smaller ones
)

// Disk is a folder of files to measure with. Close removes it.
type Disk struct {
	dir     string
	size    int64         // of each file
	content []byte        // random, so that no layer can compress it; it begins on a block's border, for O_DIRECT
	fill    time.Duration // how long it took to write and sync one file
}

// Open makes a folder in dir, and the first file to recycle.
func Open(dir string) (*Disk, error) { return open(dir, fileBytes) }

func open(dir string, size int64) (*Disk, error) {
	own, err := os.MkdirTemp(dir, "holdfast-bench-")
	if err != nil {
		return nil, err
	}
	d := &Disk{dir: own, size: size, content: randomBlocks(recordsMax * recordBytes)}
	began := time.Now()
	if err := d.recycle(0); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	d.fill = time.Since(began)
	return d, nil
}

// Close removes everything that the measurement has written.
func (d *Disk) Close() error { return os.RemoveAll(d.dir) }

// alignedBlocks returns memory that begins at a multiple of blockBytes, as O_DIRECT requires.
func alignedBlocks(size int) []byte {
	b := make([]byte, size+blockBytes)
	off := blockBytes - int(uintptr(unsafe.Pointer(&b[0]))%blockBytes)
	return b[off : off+size]
}

func randomBlocks(size int) []byte {
	b := alignedBlocks(size)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}

// writer writes and syncs records; it is a harness.Worker.
type writer struct {
	file   *os.File
	method method
	batch  []byte
	offset int64
	end    int64
	remove bool  // at the end; recycled files stay for the next round
	load   *load // that the first worker brings, or nil
}

func (w *writer) Step() error {
	size := int64(len(w.batch))
	if w.offset+size > w.end {
		return harness.ErrFull
	}
	if _, err := w.file.WriteAt(w.batch, w.offset); err != nil {
		if platform.Is(err, syscall.EINVAL) { // tmpfs and others open a file with O_DIRECT, and refuse the write
			return unsupported(w.method, err)
		}
		return err
	}
	if w.method.sync != nil {
		if err := w.method.sync(w.file, w.offset, size); err != nil {
			return err
		}
	}
	w.offset += size
	return nil
}

// Close leaves nothing that the kernel would write while the next case is measured.
func (w *writer) Close() error {
	w.load.stop()
	if w.remove {
		return errors.Join(w.file.Close(), os.Remove(w.file.Name()))
	}
	return errors.Join(w.file.Sync(), w.file.Close())
}

func unsupported(m method, err error) error {
	return fmt.Errorf("%s: %w (%w)", m.name, errors.ErrUnsupported, err)
}

// writer prepares a file for one round.
func (d *Disk) writer(s setting, worker int) (harness.Worker, error) {
	name := d.name(s.layout, worker)
	if err := d.prepare(s.layout, worker); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(name, os.O_RDWR|s.method.flags, 0)
	if platform.Is(err, syscall.EINVAL) {
		return nil, unsupported(s.method, err)
	}
	if err != nil {
		return nil, err
	}
	w := &writer{file: f, method: s.method, batch: d.content[:s.writeBytes()], end: d.size, remove: s.layout != recycled}
	if s.busy && worker == 0 {
		w.load = newLoad()
	}
	return w, nil
}

func (d *Disk) name(l layout, worker int) string {
	return filepath.Join(d.dir, fmt.Sprintf("%s-%d", l, worker))
}

// prepare makes the file as the layout wants it, and syncs it. That also writes the file system's own records of files
// that the last case has removed.
func (d *Disk) prepare(l layout, worker int) error {
	if l == recycled {
		return d.recycle(worker)
	}
	f, err := os.Create(d.name(l, worker))
	if err != nil {
		return err
	}
	switch l {
	case fallocated:
		err = allocate(f, d.size)
	case zeroFilled:
		err = fill(f, make([]byte, len(d.content)), d.size)
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// recycle makes a file with old records, unless it is there already.
func (d *Disk) recycle(worker int) error {
	name := d.name(recycled, worker)
	if info, err := os.Stat(name); err == nil && info.Size() == d.size {
		return nil
	}
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(fill(f, d.content, d.size), f.Sync(), f.Close())
}

func fill(f *os.File, content []byte, size int64) error {
	for offset := int64(0); offset < size; offset += int64(len(content)) {
		if _, err := f.WriteAt(content, offset); err != nil {
			return err
		}
	}
	return nil
}
