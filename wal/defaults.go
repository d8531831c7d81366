package wal

import (
	"cmp"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/vfs"
)

// This file contains the package's only sources of nondeterminism: the real file system and random
// numbers. The deterministic simulator supplies its own replacements through Options. Tests in
// test/lint enforce both statements.

// orOS returns fs, or the operating system's file system if fs is nil.
func orOS(fs vfs.FS) vfs.FS { return cmp.Or(fs, vfs.OS()) }

// randomSalt is the default of Options.Salt. A segment's salt is mixed into the magic number of its
// batches, so that old batches in a reused file are not recognized. A seeded generator would repeat its
// salts after a restart, and those old batches could then appear valid.
func randomSalt() uint64 { return disk.Entropy() }
