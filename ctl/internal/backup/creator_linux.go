package backup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// createAsOwner makes the files that root creates in the calling goroutine belong to the owner of a member's
// directories, until the caller calls end. An interruption therefore leaves no file that the member's user can't open,
// as a later chown would. Root keeps its privileges. input is the file that the command reads, or "".
//
// createAsOwner changes nothing unless the directories exist and have one owner, or if that owner can't read the
// files: an NFS server ignores the privileges. keepOwner covers those cases.
func createAsOwner(input, dataDir, walDir string) (end func()) {
	dirs := []string{dataDir}
	if walDir != "" {
		dirs = append(dirs, walDir)
	}
	uid, gid := commonOwner(dirs)
	if os.Geteuid() != 0 || uid == 0 {
		return func() {}
	}
	end, err := setCreator(uid, gid)
	if err != nil || !readable(input, dirs) {
		end()
		return func() {}
	}
	return end
}

// commonOwner returns root unless all directories have the same user and group.
func commonOwner(dirs []string) (uid, gid int) {
	for i, dir := range dirs {
		var st syscall.Stat_t
		err := syscall.Stat(dir, &st)
		if err != nil || i > 0 && (int(st.Uid) != uid || int(st.Gid) != gid) {
			return 0, 0
		}
		uid, gid = int(st.Uid), int(st.Gid)
	}
	return uid, gid
}

// setCreator binds the goroutine to its thread, and sets the thread's file system IDs. The kernel then drops the
// thread's capabilities for files (setfsuid(2)), so setCreator raises them again. The caller calls end, also after an error.
func setCreator(uid, gid int) (end func(), err error) {
	runtime.LockOSThread()
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var capabilities [2]unix.CapUserData
	if err := unix.Capget(&header, &capabilities[0]); err != nil {
		return runtime.UnlockOSThread, err
	}
	set := func(uid, gid int) error {
		return errors.Join(unix.Setfsgid(gid), unix.Setfsuid(uid), unix.Capset(&header, &capabilities[0]))
	}
	end = func() {
		_ = set(os.Geteuid(), os.Getegid()) // a thread may always return to its effective IDs
		runtime.UnlockOSThread()
	}
	return end, set(uid, gid)
}

// readable reports whether this thread may read input and all files in dirs.
func readable(input string, dirs []string) bool {
	allowed := mayOpen(input)
	for _, dir := range dirs {
		_ = filepath.WalkDir(dir+"/", func(name string, _ fs.DirEntry, _ error) error { // never fails
			allowed = allowed && mayOpen(name)
			return nil
		})
	}
	return allowed
}

// mayOpen opens no pipe or device, for which an open has effects.
func mayOpen(name string) bool {
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() && !info.Mode().IsRegular() {
		return !errors.Is(err, fs.ErrPermission)
	}
	f, err := os.Open(name)
	if err != nil {
		return !errors.Is(err, fs.ErrPermission)
	}
	f.Close()
	return true
}
