// Package vfs is the file system interface of packages wal, snapshot and member/replica.
//
// It has two implementations. [OS] is the operating system's file system, which those
// packages use when they are given a nil [FS]. [Mem] is an in-memory file system for
// tests: it tracks which writes are durable, and simulates process crashes and power
// loss. To count, delay or fail operations, embed an FS in your own type and override
// its methods, as the example of [FS] does.
//
// # Durability contract
//
// Callers rely on these rules and no others:
//
//  1. A write is durable once a later SyncData of the same file has returned.
//  2. Until then, a power loss may keep, lose or tear the write at any 512-byte
//     sector, regardless of the order of writes.
//  3. A created, renamed or removed name is durable once SyncDir of its directory has
//     returned. A rename may become durable before the file's data does.
//  4. After a failed write or SyncData the file's content is unknown. The caller never
//     syncs that file again, because a second sync may succeed without the data.
package vfs

import (
	"io/fs"

	"github.com/holdfast-db/holdfast/internal/disk"
)

// FS is a directory tree. Names are slash-separated paths, and methods may be called
// concurrently. FS is an interface with these methods:
//
//	// Create creates an empty file with mode 0600, open for reading and writing.
//	// It returns ErrExist if the name is taken.
//	Create(name string) (File, error)
//
//	// Open opens a file for reading and writing, or returns ErrNotExist.
//	Open(name string) (File, error)
//
//	// List returns the sorted base names in dir, or ErrNotExist.
//	List(dir string) ([]string, error)
//
//	// Rename atomically replaces newname, if it exists. The file oldname may be
//	// open, and so may newname if both are in one directory.
//	Rename(oldname, newname string) error
//
//	// Remove removes a file, or returns ErrNotExist. Open handles keep its content.
//	Remove(name string) error
//
//	// MkdirAll creates a directory and its parents with mode 0700. The new names
//	// are durable when it returns.
//	MkdirAll(dir string) error
//
//	// SyncDir makes the names in dir durable.
//	SyncDir(dir string) error
//
//	// Lock takes an exclusive advisory lock on a file, which it creates if needed.
//	// It returns ErrLocked at once if the lock is held, and ErrNotExist if the
//	// directory is missing. Close or the exit of the process releases the lock.
//	Lock(name string) (io.Closer, error)
type FS = disk.FS

// File is an open file. Concurrent calls on disjoint ranges are allowed. File is an
// interface with these methods:
//
//	// ReadAt and WriteAt are those of io.ReaderAt and io.WriterAt.
//	ReadAt(p []byte, off int64) (n int, err error)
//	WriteAt(p []byte, off int64) (n int, err error)
//
//	// Truncate sets the size. The new size is not durable before SyncData.
//	Truncate(size int64) error
//
//	// Size returns the size in bytes.
//	Size() (int64, error)
//
//	// Allocate reserves disk blocks for [0, size). Existing content is unchanged,
//	// and a shorter file is extended with zeros.
//	Allocate(size int64) error
//
//	// SyncData makes the content and the size durable, like fdatasync.
//	SyncData() error
//
//	// Close closes the file without syncing it.
//	Close() error
type File = disk.File

// An implementation reports these conditions with an error that [errors.Is] matches.
var (
	// ErrNotExist means that the file or directory does not exist.
	ErrNotExist = fs.ErrNotExist
	// ErrExist means that Create found a file of that name.
	ErrExist = fs.ErrExist
	// ErrLocked means that this or another process already holds the lock.
	ErrLocked = disk.ErrLocked
	// ErrNoSpace means that the device is full or a disk quota is exceeded.
	ErrNoSpace = disk.ErrNoSpace
)

// OS returns the operating system's file system. Relative names are relative to the
// working directory.
//
// On Linux it preallocates with fallocate, syncs with fdatasync and locks with flock.
// Other systems use a full sync and don't preallocate.
func OS() FS { return disk.OS{} }
