package platform

import "golang.org/x/sys/windows"

// FreeBytes returns the space that a directory's file system has for this user, and whether that is known.
func FreeBytes(dir string) (int64, bool) {
	wide, err := windows.UTF16PtrFromString(dir)
	if err != nil {
		return 0, false
	}
	var free uint64
	err = windows.GetDiskFreeSpaceEx(wide, &free, nil, nil)
	return int64(free), err == nil
}
