package snapshot

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Reader reads one snapshot. Load verifies each record before it passes the record to the caller, and
// the whole file before it returns nil.
type Reader struct {
	file   vfs.File
	name   string
	size   int64
	header header
	footer footer

	firstBlock int64 // file offset of the first block
	footerAt   int64
	rawMax     int64
}

// Open opens the snapshot that ends at the given entry, and verifies its header and the structure of its
// footer. Checking the footer's hash is left to Load, because that hash depends on every block.
func (d *Dir) Open(last raft.EntryID) (*Reader, error) {
	name := d.path(snapName(last))
	f, err := d.fs.Open(name)
	if err != nil {
		return nil, fmt.Errorf("snapshot: open: %w", err)
	}
	r := &Reader{file: f, name: name, rawMax: d.options.RawBytesMax}
	if err := r.open(d.options, last); err != nil {
		_ = f.Close()
		return nil, err
	}
	return r, nil
}

func (r *Reader) open(o Options, last raft.EntryID) error {
	size, err := r.file.Size()
	if err != nil {
		return fmt.Errorf("snapshot: size of %s: %w", r.name, err)
	}
	r.size = size
	if size > o.FileBytesMax {
		return fmt.Errorf("%w: %s has %d bytes", ErrTooLarge, r.name, size)
	}
	if err := r.readHeader(); err != nil {
		return err
	}
	if r.header.cluster != o.Cluster && !o.AnyCluster || r.header.meta.Last != last {
		return fmt.Errorf("%w: %s holds %s of cluster %x, want %s of cluster %x",
			ErrForeign, r.name, r.header.meta.Last, r.header.cluster, last, o.Cluster)
	}
	return r.readFooter()
}

func (r *Reader) readHeader() error {
	head, err := r.read(0, headerFixedBytes)
	if err != nil {
		return err
	}
	n, err := headerSize(head)
	if err != nil {
		return r.corrupt(0, err)
	}
	b, err := r.read(0, n)
	if err != nil {
		return err
	}
	r.header, err = decodeHeader(b)
	if err != nil {
		return r.corrupt(0, err)
	}
	r.firstBlock = int64(n)
	return nil
}

func (r *Reader) readFooter() error {
	tail, err := r.read(r.size-8, 8)
	if err != nil {
		return err
	}
	n, err := footerSizeBefore(tail)
	if err != nil {
		return r.corrupt(r.size-8, err)
	}
	r.footerAt = r.size - int64(n)
	b, err := r.read(r.footerAt, n)
	if err != nil {
		return err
	}
	r.footer, err = decodeFooter(b)
	if err != nil {
		return r.corrupt(r.footerAt, err)
	}
	if r.footer.size != uint64(r.size) || r.footerAt < r.firstBlock {
		return r.corrupt(r.footerAt, fmt.Errorf("footer: expected a file of %d bytes, found %d", r.footer.size, r.size))
	}
	return r.checkRawSize()
}

// checkRawSize returns [ErrTooLarge] if the uncompressed size in the footer exceeds Options.RawBytesMax.
func (r *Reader) checkRawSize() error {
	if r.footer.rawExceeds(r.rawMax) {
		return fmt.Errorf("%w: %s decompresses to more than %d bytes", ErrTooLarge, r.name, r.rawMax)
	}
	return nil
}

// Meta returns the snapshot's last entry and configuration.
func (r *Reader) Meta() raft.SnapshotMeta { return r.header.meta }

// Cluster returns the ID of the cluster that the snapshot belongs to.
func (r *Reader) Cluster() uint64 { return r.header.cluster }

// StateHash returns the Content.StateHash that the snapshot was written with.
func (r *Reader) StateHash() uint64 { return r.footer.stateHash }

// Size returns the file's size in bytes.
func (r *Reader) Size() int64 { return r.size }

// Digest returns a hash that identifies the whole file. It is the footer's hash, which depends on the
// hashes of the header and of all blocks.
func (r *Reader) Digest() uint64 { return r.footer.digest }

// Incoming returns the description of this file that a sender passes to the receiver's [Dir.Receive].
func (r *Reader) Incoming() Incoming {
	return Incoming{Last: r.header.meta.Last, Size: r.size, Digest: r.footer.digest}
}

// Sections returns the section totals from the footer, in file order.
func (r *Reader) Sections() []Section { return slices.Clone(r.footer.sections) }

// Close closes the file.
func (r *Reader) Close() error { return r.file.Close() }

// Verify reads and verifies the whole file, and discards the records.
func (r *Reader) Verify(run Runner) error {
	return r.Load(run, func(string, []byte) error { return nil })
}

// read returns the n bytes at offset. It returns a *[CorruptError] if the file is too short.
func (r *Reader) read(offset int64, n int) ([]byte, error) {
	b := make([]byte, n)
	return b, r.readInto(b, offset)
}

func (r *Reader) readInto(b []byte, offset int64) error {
	if offset < 0 || offset+int64(len(b)) > r.size {
		return r.corrupt(max(offset, 0), errors.New("the file is truncated"))
	}
	if n, err := r.file.ReadAt(b, offset); n < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			return r.corrupt(offset, errors.New("the file is truncated"))
		}
		return fmt.Errorf("snapshot: read %s: %w", r.name, err)
	}
	return nil
}

// corrupt wraps err in a *[CorruptError] for the given offset. [ErrUnknownFormat] is not corruption, so that
// error is only annotated with the file name.
func (r *Reader) corrupt(offset int64, err error) error {
	return corruptAt(r.name, offset, err)
}

func corruptAt(name string, offset int64, err error) error {
	if errors.Is(err, ErrUnknownFormat) {
		return fmt.Errorf("%w in %s", err, name)
	}
	return &CorruptError{File: name, Offset: offset, What: err.Error()}
}
