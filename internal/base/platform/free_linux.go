package platform

import (
	"cmp"

	"golang.org/x/sys/unix"
)

// FreeBytes returns the space that a directory's file system has for this user, and whether that is known.
func FreeBytes(dir string) (int64, bool) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return 0, false
	}
	return availableBytes(&s), true
}

// availableBytes counts blocks of f_frsize, as df does. f_bsize is the preferred size of a transfer, which is 256 times
// larger on virtiofs.
func availableBytes(s *unix.Statfs_t) int64 {
	return int64(s.Bavail) * int64(cmp.Or(s.Frsize, s.Bsize))
}
