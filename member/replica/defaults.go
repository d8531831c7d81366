package replica

import (
	"cmp"

	"github.com/holdfast-db/holdfast/vfs"
)

// orOS returns fs, or the operating system's file system if fs is nil. This is the
// package's only access to real I/O. The simulator always passes its own file system.
func orOS(fs vfs.FS) vfs.FS { return cmp.Or(fs, vfs.OS()) }
