package wal

import "github.com/holdfast-db/holdfast/vfs"

// Boots returns the number of times that the log in dir has been opened, or 0 if its superblock can't be
// read. It takes no lock and modifies nothing.
func Boots(fs vfs.FS, dir string) uint64 {
	fs = orOS(fs)
	if s, _, _, _, err := loadSuper(fs, dir); err == nil && s != nil {
		return s.boot
	}
	return 0
}
