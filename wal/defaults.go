package wal

import (
	"cmp"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/vfs"
)

// This file contains the package's only sources of nondeterminism. The simulator never uses them, because it
// passes its own file system and salts; internal/test/lint checks both properties.

// orOS returns fs, or the operating system's file system if fs is nil.
func orOS(fs vfs.FS) vfs.FS { return cmp.Or(fs, vfs.OS()) }

// randomSalt is the default of Options.Salt. A seeded generator would repeat its salts
// after a restart, and stale batches in a recycled segment would then have a valid magic.
func randomSalt() uint64 { return disk.Entropy() }
