package snapshot

import (
	"errors"
	"io"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/raft"
)

// scrubBytes is the number of bytes that one step of a Scrub reads.
const scrubBytes = 256 << 10

// Scrub verifies a snapshot file's checksums in small steps, to detect latent corruption early. Without
// scrubbing, the file would not be read until the next restart, or until a peer needs it.
type Scrub struct {
	dir    *Dir
	last   raft.EntryID
	sender *Sender
	buf    []byte
	offset int64
	err    error
}

// Scrub returns a Scrub for the snapshot that ends at the given entry. No I/O happens until the first Step.
func (d *Dir) Scrub(last raft.EntryID) *Scrub { return &Scrub{dir: d, last: last} }

// Last returns the snapshot's last entry.
func (s *Scrub) Last() raft.EntryID { return s.last }

// BytesRead returns the number of bytes read so far.
func (s *Scrub) BytesRead() int64 { return s.offset }

// Step verifies at most 256 KiB, and reports whether the scrub is done; [Scrub.Err] then has the result.
// After an error that doesn't indicate a disk fault, such as too many open files, the next step retries the
// read.
func (s *Scrub) Step() (done bool) {
	if done, s.err = s.step(); disk.Passing(s.err) {
		s.err = nil
	}
	if !done && s.err == nil {
		return false
	}
	s.Close()
	return true
}

// Close closes the file. It is needed only to abandon a Scrub before Step has returned true.
func (s *Scrub) Close() {
	if s.sender != nil {
		disk.Uncache(s.sender.file) // don't let scrubbed pages displace useful ones in the page cache
		_ = s.sender.Close()        // the file was only read, so an error loses nothing
		s.sender = nil
	}
}

// Err returns nil if the snapshot is intact. Otherwise it returns a *[CorruptError], or the error from
// opening or reading the file.
func (s *Scrub) Err() error { return s.err }

func (s *Scrub) step() (done bool, err error) {
	if s.sender == nil {
		if s.sender, err = s.dir.OpenToSend(s.last); err != nil {
			return false, err
		}
		disk.Uncache(s.sender.file) // evict cached pages, so that the reads reach the disk
		s.buf = make([]byte, min(scrubBytes, s.sender.size))
		return false, nil
	}
	n, err := s.sender.ReadAt(s.buf, s.offset)
	s.offset += int64(n)
	if err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return s.offset >= s.sender.size, nil
}
