// Package engine is the interface of the storage engine that a student writes in the lab "store" of `holdfast lab`. The
// lab's handout has the disk model and the requirements.
package engine

import (
	"errors"

	"github.com/holdfast-db/holdfast/vfs"
)

// Open recovers the store on a disk, or creates a store with revision 0 on an empty disk. random is a new random number
// in each call. An engine is never closed: its process is killed, or the power fails.
type Open func(disk vfs.FS, random uint64) (Engine, error)

// Change sets or deletes one key. Keys and values are arbitrary bytes, and an empty value is not a deletion.
type Change struct {
	Key    string
	Value  []byte
	Delete bool
}

// Write is an atomic list of changes, which apply in order. Every write gets the next revision.
type Write []Change

// Engine is a key-value store. Calls never overlap. The caller doesn't modify a slice that it passes or receives.
type Engine interface {
	// Commit applies the writes in order. A nil result acknowledges that all of them are durable.
	Commit(writes []Write) error
	// Revision returns the number of writes that the store has applied since its creation.
	Revision() (uint64, error)
	// Get returns a key's current value.
	Get(key string) (value []byte, found bool, err error)
	// GetAt returns the value that a key had after the write with this revision, or ErrCompacted or ErrFuture.
	GetAt(key string, revision uint64) (value []byte, found bool, err error)
	// Compact durably gives up the reads below a revision, or returns ErrFuture. Compact has no effect if an earlier
	// compaction had the same or a higher revision.
	Compact(revision uint64) error
}

var (
	// ErrCompacted means that a revision is below that of a compaction.
	ErrCompacted = errors.New("the revision is compacted")
	// ErrFuture means that a revision is above the store's revision.
	ErrFuture = errors.New("the revision is in the future")
)
