//go:build unix

package platform

import (
	"path/filepath"
	"syscall"
)

// SameVolume reports whether two directories are on one file system. A directory that doesn't exist yet is on the
// file system of its parent.
func SameVolume(a, b string) bool { return device(a) == device(b) }

func device(dir string) uint64 {
	var s syscall.Stat_t
	for syscall.Stat(dir, &s) != nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return uint64(s.Dev)
}
