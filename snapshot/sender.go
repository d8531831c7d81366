package snapshot

import (
	"errors"
	"fmt"
	"io"

	"github.com/holdfast-db/holdfast/raft"
)

// Sender reads a snapshot for transfer to a peer, and verifies it while reading. Without this check, the peer
// would mistake corruption on this disk for a network error, and would request the same bytes forever.
type Sender struct {
	*Reader
	verifier verifier
	offset   int64 // number of bytes fed to the verifier
	failed   error
}

// OpenToSend opens the snapshot that ends at the given entry, for sequential reads with [Sender.ReadAt].
func (d *Dir) OpenToSend(last raft.EntryID) (*Sender, error) {
	r, err := d.Open(last)
	if err != nil {
		return nil, err
	}
	return &Sender{Reader: r, verifier: verifier{name: r.name, size: r.size}}, nil
}

// OpenNewestToSend opens the newest snapshot.
func (d *Dir) OpenNewestToSend() (*Sender, error) {
	infos, err := d.List()
	if err != nil {
		return nil, err
	}
	if len(infos) == 0 {
		return nil, fmt.Errorf("snapshot: no snapshot in %s", d.options.Path)
	}
	return d.OpenToSend(infos[len(infos)-1].Last)
}

// ReadAt reads len(p) bytes at the given offset, and verifies the file up to the last block that the read
// completes. A partially read block is verified by the later read that reaches its end. If a transfer resumes
// in the middle of the file, ReadAt first verifies everything before offset. The error is io.EOF, a
// *[CorruptError] or an I/O error.
func (s *Sender) ReadAt(p []byte, offset int64) (int, error) {
	if offset < s.offset {
		s.verifier, s.offset = verifier{name: s.name, size: s.size}, 0
	}
	for buffer := make([]byte, min(resumeBytes, offset-s.offset)); s.offset < offset; {
		b := buffer[:min(int64(len(buffer)), offset-s.offset)]
		if _, err := s.readNext(b); err != nil {
			return 0, err
		}
	}
	return s.readNext(p)
}

// readNext reads and verifies the bytes at s.offset.
func (s *Sender) readNext(p []byte) (int, error) {
	n, err := s.file.ReadAt(p, s.offset)
	switch end := errors.Is(err, io.EOF); {
	case end && s.offset+int64(n) < s.size:
		return n, s.fail(s.corrupt(s.offset+int64(n), errors.New("the file is truncated")))
	case err != nil && !end:
		return n, s.fail(fmt.Errorf("snapshot: read %s at %d: %w", s.name, s.offset, err))
	}
	s.offset += int64(n)
	if damage := s.verifier.feed(p[:n]); damage != nil {
		return 0, s.fail(damage)
	}
	return n, err
}

func (s *Sender) fail(err error) error {
	s.failed = err
	return err
}

// Failed returns the corruption or I/O error that made a read fail, or nil if no read has failed.
func (s *Sender) Failed() error { return s.failed }
