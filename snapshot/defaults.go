package snapshot

import (
	"cmp"

	"github.com/holdfast-db/holdfast/vfs"
)

// orOS returns fs, or the operating system's file system if fs is nil. This default is the package's only
// source of real I/O; the simulator always passes its own file system.
func orOS(fs vfs.FS) vfs.FS { return cmp.Or(fs, vfs.OS()) }
