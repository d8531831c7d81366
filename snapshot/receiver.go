package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/vfs"
)

// Incoming describes a snapshot that a peer is about to send.
type Incoming struct {
	Last   raft.EntryID
	Size   int64  // file size in bytes
	Digest uint64 // the sender's Reader.Digest
}

// Receiver stores a snapshot that arrives in chunks. It verifies each part of the file (the header, a block
// or the footer) against the hash chain as soon as that part is complete. Corruption is therefore detected
// early, and an interrupted transfer resumes after the last valid part on disk.
type Receiver struct {
	dir      *Dir
	in       Incoming
	file     vfs.File
	name     string // path of the partial file
	offset   int64  // file offset of the next expected byte
	unsynced int64
	verifier verifier
	closed   bool
	// failed is set after a write or sync has failed. The partial file is then unusable: data that reads back
	// correctly may never reach the disk, even if a later sync succeeds.
	failed bool
}

// Receive starts to receive a snapshot, or resumes an interrupted transfer of the same file. The sender must
// start at [Receiver.Offset]. A file must have only one Receiver at a time.
func (d *Dir) Receive(in Incoming) (*Receiver, error) {
	if in.Size > d.options.FileBytesMax {
		return nil, fmt.Errorf("%w: %s has %d bytes", ErrTooLarge, in.Last, in.Size)
	}
	if in.Size < fileBytesMin {
		return nil, fmt.Errorf("%w: %s has %d bytes", ErrForeign, in.Last, in.Size)
	}
	r := &Receiver{dir: d, in: in, name: d.path(partName(in.Last, in.Digest))}
	r.verifier = verifier{name: r.name, size: in.Size}
	f, err := d.fs.Open(r.name)
	if errors.Is(err, vfs.ErrNotExist) {
		f, err = d.fs.Create(r.name)
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot: open: %w", err)
	}
	r.file = f
	if err := r.resume(); err != nil {
		_ = r.Close()
		return nil, err
	}
	return r, nil
}

// resumeBytes is the read size for verifying the already transferred part of a file when a transfer resumes.
const resumeBytes = 256 << 10

// rewriteBytes is the length of the tail that a resumed transfer writes again. A sync may have failed before a process
// could delete the file. The bytes since the previous sync then exist only in the page cache, and no later sync writes
// them. The length suffices for chunks of up to syncBytes.
const rewriteBytes = 2 * syncBytes

// resume verifies the file left by an interrupted transfer, and truncates it after the last valid
// header, block or footer.
func (r *Receiver) resume() error {
	size, err := r.file.Size()
	if err != nil {
		return fmt.Errorf("snapshot: size of %s: %w", r.name, err)
	}
	size = min(size, r.in.Size)
	buffer := make([]byte, min(resumeBytes, size))
	for at := int64(0); at < size; {
		b := buffer[:min(int64(len(buffer)), size-at)]
		if n, err := r.file.ReadAt(b, at); n < len(b) && err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("snapshot: read %s: %w", r.name, err)
		}
		if at+int64(len(b)) > size-rewriteBytes {
			if _, err := r.file.WriteAt(b, at); err != nil {
				return errors.Join(fmt.Errorf("snapshot: write %s: %w", r.name, err), r.Discard())
			}
			r.unsynced += int64(len(b))
		}
		at += int64(len(b))
		if r.verifier.feed(b) != nil {
			break
		}
	}
	return r.rewind()
}

// rewind truncates the partially received file after the last verified header, block or footer. The
// sender must resend the rest.
func (r *Receiver) rewind() error {
	r.offset = r.verifier.rewind()
	if err := r.file.Truncate(r.offset); err != nil {
		return fmt.Errorf("snapshot: truncate %s: %w", r.name, err)
	}
	return nil
}

// Offset returns the file offset of the next byte that the Receiver expects.
func (r *Receiver) Offset() int64 { return r.offset }

// Done reports whether the whole file has been received and verified.
func (r *Receiver) Done() bool { return r.verifier.done }

// Write stores a chunk that starts at the given file offset, and skips any bytes that were already received.
// If offset is beyond [Receiver.Offset], Write returns [ErrGap] and changes nothing. After a *[CorruptError],
// the unverified data is discarded, and the sender must resume at Offset. After any other error the Receiver
// is unusable. On a full disk, Write also deletes the partially received files of older snapshots.
func (r *Receiver) Write(offset int64, chunk []byte) error {
	if offset > r.offset || offset < 0 {
		return fmt.Errorf("%w: at %d, want %d", ErrGap, offset, r.offset)
	}
	if skip := r.offset - offset; skip >= int64(len(chunk)) {
		return nil
	} else {
		chunk = chunk[skip:]
	}
	if int64(len(chunk)) > r.in.Size-r.offset {
		return fmt.Errorf("%w: chunk extends past the declared size of %d bytes", ErrForeign, r.in.Size)
	}
	if _, err := r.file.WriteAt(chunk, r.offset); err != nil {
		r.failed = true
		if errors.Is(err, vfs.ErrNoSpace) && r.in.Last.Index > 0 {
			_ = r.dir.removeParts(r.in.Last.Index - 1) // older transfers may hold the space; the next attempt tries again
		}
		return fmt.Errorf("snapshot: write %s: %w", r.name, err)
	}
	r.offset += int64(len(chunk))
	if err := r.verifier.feed(chunk); err != nil {
		if rewindErr := r.rewind(); rewindErr != nil {
			return rewindErr
		}
		return err
	}
	return r.maybeSync(len(chunk))
}

// maybeSync syncs the file each time another syncBytes bytes have been written. One large sync at the
// end would delay the syncs of the write-ahead log on the same disk.
func (r *Receiver) maybeSync(written int) error {
	if r.unsynced += int64(written); r.unsynced < syncBytes {
		return nil
	}
	return r.sync()
}

func (r *Receiver) sync() error {
	r.unsynced = 0
	if err := r.file.SyncData(); err != nil {
		r.failed = true
		return fmt.Errorf("snapshot: sync %s: %w", r.name, err)
	}
	return nil
}

// Finish syncs the received file, durably gives it its final name, and returns its metadata. If the file is
// valid but is not the announced snapshot, Finish deletes it and returns [ErrForeign]. If the file exceeds
// Options.RawBytesMax, Finish deletes it and returns [ErrTooLarge]. Finish panics unless
// [Receiver.Done] is true. Finish closes the Receiver, even after an error.
func (r *Receiver) Finish() (raft.SnapshotMeta, error) {
	if !r.verifier.done {
		panic(fmt.Sprintf("snapshot: Finish at %d of %d bytes", r.offset, r.in.Size))
	}
	if err := cmp.Or(r.checkIdentity(), r.dir.checkSize(&r.verifier.footer)); err != nil {
		return raft.SnapshotMeta{}, errors.Join(err, r.Discard())
	}
	if err := errors.Join(r.sync(), r.Close()); err != nil {
		return raft.SnapshotMeta{}, err
	}
	if err := r.dir.fs.Rename(r.name, r.dir.path(snapName(r.in.Last))); err != nil {
		return raft.SnapshotMeta{}, fmt.Errorf("snapshot: rename: %w", err)
	}
	if err := r.dir.fs.SyncDir(r.dir.options.Path); err != nil {
		return raft.SnapshotMeta{}, fmt.Errorf("snapshot: sync directory: %w", err)
	}
	r.dir.synced.Store(true)
	return r.verifier.header.meta, nil
}

func (r *Receiver) checkIdentity() error {
	h, f := &r.verifier.header, &r.verifier.footer
	if h.cluster != r.dir.options.Cluster && !r.dir.options.AnyCluster || h.meta.Last != r.in.Last || f.digest != r.in.Digest {
		return fmt.Errorf("%w: received %s of cluster %x, digest %x; want %s of cluster %x, digest %x", ErrForeign,
			h.meta.Last, h.cluster, f.digest, r.in.Last, r.dir.options.Cluster, r.in.Digest)
	}
	return nil
}

// Close stops the transfer and keeps the partial file, so that a later [Dir.Receive] can resume it.
//
// After a failed write or sync, Close deletes the file instead. Its data may read back from the page cache and
// sync without an error, and still be lost in the next power loss ("Can
// Applications Recover from fsync Failures?", ATC '20).
func (r *Receiver) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	err := r.file.Close()
	if err != nil {
		err = fmt.Errorf("snapshot: close %s: %w", r.name, err)
	}
	if r.failed {
		err = errors.Join(err, r.remove())
	}
	return err
}

// Discard stops the transfer and deletes the partial file.
func (r *Receiver) Discard() error { return errors.Join(r.Close(), r.remove()) }

func (r *Receiver) remove() error {
	if err := r.dir.fs.Remove(r.name); err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return fmt.Errorf("snapshot: remove: %w", err)
	}
	return nil
}

// verifier incrementally verifies the hash chain of a file that is supplied in chunks of any size.
//
// Invariants:
//  1. verified is the end offset of the last verified part. pending holds the bytes after it, which are less
//     than one complete part unless feed has failed.
//  2. done is true once the footer is verified, and verified then equals size.
type verifier struct {
	name     string
	size     int64
	verified int64
	pending  []byte

	header header
	footer footer
	hash   uint64
	blocks uint32
	done   bool
}

// feed verifies the file's next bytes. It returns a *[CorruptError] for the first invalid header, block
// or footer, or [ErrUnknownFormat]. After an error, call rewind before feeding more bytes. With the file's last
// byte, feed either sets done or returns an error.
func (c *verifier) feed(b []byte) error {
	if len(c.pending) > 0 {
		c.pending = append(c.pending, b...)
		b = c.pending
	}
	n, err := c.verifyPart(b)
	for ; n > 0 && err == nil; n, err = c.verifyPart(b) {
		c.verified += int64(n)
		b = b[n:]
	}
	c.pending = append(c.pending[:0], b...) // b may overlap pending
	if err == nil && !c.done && c.verified+int64(len(c.pending)) >= c.size {
		err = errors.New("the file ends before its footer is complete") // a damaged length points beyond the end
	}
	if err != nil {
		return corruptAt(c.name, c.verified, err)
	}
	return nil
}

// rewind discards the unverified bytes, and returns the file offset at which to resume.
func (c *verifier) rewind() int64 {
	c.pending = c.pending[:0]
	return c.verified
}

// verifyPart verifies the header, block or footer at the start of b, and returns its size. It returns 0
// if b does not contain all of that part yet.
func (c *verifier) verifyPart(b []byte) (int, error) {
	switch {
	case c.done && len(b) > 0:
		return 0, errors.New("trailing bytes after the footer")
	case len(b) < 8 || c.done:
		return 0, nil
	case c.verified == 0:
		return c.verifyHeader(b)
	case string(b[:4]) == footerMagic:
		return c.verifyFooter(b)
	default:
		return c.verifyBlock(b)
	}
}

func (c *verifier) verifyHeader(b []byte) (int, error) {
	if len(b) < headerFixedBytes {
		return 0, nil
	}
	n, err := headerSize(b)
	if err != nil || len(b) < n {
		return 0, err
	}
	c.header, err = decodeHeader(b[:n])
	c.hash = c.header.hash
	return n, err
}

func (c *verifier) verifyBlock(b []byte) (int, error) {
	if len(b) < blockHeaderBytes {
		return 0, nil
	}
	h, err := decodeBlockHeader(b, c.blocks)
	n := blockHeaderBytes + int(h.stored)
	if err != nil || len(b) < n {
		return 0, err
	}
	if blockHash(c.hash, b[:blockHeaderBytes-hashBytes], b[blockHeaderBytes:n]) != h.hash {
		return 0, fmt.Errorf("block %d: checksum mismatch", c.blocks)
	}
	c.hash = h.hash
	c.blocks++
	return n, nil
}

func (c *verifier) verifyFooter(b []byte) (int, error) {
	n, err := footerSizeAt(b)
	if err != nil || len(b) < n {
		return 0, err
	}
	f, err := decodeFooter(b[:n])
	if err == nil {
		err = verifyFooter(b[:n], &f, c.hash)
	}
	if err == nil && (f.size != uint64(c.size) || c.verified+int64(n) != c.size || f.blocks != c.blocks) {
		err = fmt.Errorf("footer: expected %d bytes, %d blocks; found %d, %d", f.size, f.blocks, c.verified+int64(n), c.blocks)
	}
	if err != nil {
		return 0, err
	}
	c.footer, c.done = f, true
	return n, nil
}
