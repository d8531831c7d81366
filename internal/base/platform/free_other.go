//go:build !linux && !darwin && !windows

package platform

// FreeBytes returns the space that a directory's file system has for this user, and whether that is known.
func FreeBytes(string) (int64, bool) { return 0, false }
