// Package disk implements the file systems behind package vfs: the operating system's ([OS]) and an in-memory file
// system that simulates crashes ([Mem]). It also contains the parts that vfs does not export: read-only access, and
// fault injection for the simulator.
//
// Package vfs documents the durability contract and the methods of FS and File. Every implementation passes
// disktest.Run.
package disk

import (
	"errors"
	"io"
	"io/fs"
)

// Errors that every implementation returns, wrapped. Package vfs exports and documents them.
var (
	ErrNotExist = fs.ErrNotExist
	ErrExist    = fs.ErrExist
	ErrLocked   = errors.New("disk: locked by another process")
	ErrNoSpace  = errors.New("disk: no space left on device")
)

// FS is vfs.FS. Other modules implement it, so its method set can't change.
type FS interface {
	Create(name string) (File, error)
	Open(name string) (File, error)
	List(dir string) ([]string, error)
	Rename(oldname, newname string) error
	Remove(name string) error
	MkdirAll(dir string) error
	SyncDir(dir string) error
	Lock(name string) (io.Closer, error)
}

// File is vfs.File. Other modules implement it, so its method set can't change.
type File interface {
	io.ReaderAt
	io.WriterAt
	Truncate(size int64) error
	Size() (int64, error)
	Allocate(size int64) error
	SyncData() error
	Close() error
}
