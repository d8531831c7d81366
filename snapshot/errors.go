package snapshot

import (
	"errors"
	"fmt"
)

// Errors that this package returns. Test for them with [errors.Is].
var (
	// ErrCorrupt means that a file is damaged. Use errors.As to get the *CorruptError, which has
	// the location.
	ErrCorrupt = errors.New("snapshot: corrupt")
	// ErrUnknownFormat means that this release doesn't know the file's format, probably because a
	// newer release wrote the file.
	ErrUnknownFormat = errors.New("snapshot: unknown format")
	// ErrForeign means that a snapshot is intact, but belongs to another cluster or is not the
	// snapshot that was requested or announced.
	ErrForeign = errors.New("snapshot: unexpected snapshot")
	// ErrTooLarge means that a file exceeds Options.FileBytesMax or RawBytesMax, or that its damaged
	// header or footer claims such a size.
	ErrTooLarge = errors.New("snapshot: too large")
	// ErrGap means that a chunk doesn't continue the data received so far. The sender must resume
	// at Receiver.Offset.
	ErrGap = errors.New("snapshot: chunk is not contiguous")
	// ErrMissing means that the snapshot that Dir.Retain was asked to keep doesn't exist.
	ErrMissing = errors.New("snapshot: the snapshot to keep does not exist")
)

// CorruptError identifies the damaged part of a file. It matches ErrCorrupt.
type CorruptError struct {
	File   string
	Offset int64  // the byte offset at which the damaged part starts
	What   string // the part (header, block or footer) and its problem
}

// Error implements error.
func (e *CorruptError) Error() string {
	return fmt.Sprintf("snapshot: %s is corrupt at offset %d: %s", e.File, e.Offset, e.What)
}

// Is makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptError) Is(target error) bool { return target == ErrCorrupt }
