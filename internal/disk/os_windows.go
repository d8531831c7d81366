package disk

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/windows"
)

// openFile is os.OpenFile, except that the file can be renamed and removed while it is open. The WAL renames open
// segments, and a snapshot may be removed while it is being sent.
func openFile(name string, flag int) (*os.File, error) {
	access, mode := uint32(windows.GENERIC_READ), uint32(windows.OPEN_EXISTING)
	if flag&os.O_RDWR != 0 {
		access |= windows.GENERIC_WRITE
	}
	if flag&os.O_EXCL != 0 {
		mode = windows.CREATE_NEW
	} else if flag&os.O_CREATE != 0 {
		mode = windows.OPEN_ALWAYS
	}
	var h windows.Handle
	err := whileBusy(func() (err error) {
		h, err = createFile(name, access, mode, windows.FILE_ATTRIBUTE_NORMAL)
		return err
	}, windows.ERROR_SHARING_VIOLATION)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

// createFile calls CreateFile with all sharing modes. Long paths work, because Go's runtime enables them for the
// process.
func createFile(name string, access, mode, attributes uint32) (windows.Handle, error) {
	wide, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return windows.InvalidHandle, err
	}
	const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	return windows.CreateFile(wide, access, shareAll, nil, mode, attributes, 0)
}

// busyPatience is how long an operation waits for another program, such as a virus scanner, to close a file.
const busyPatience = 2 * time.Second

// whileBusy retries an operation for up to busyPatience while it fails with one of the given errors. An operation that
// fails with these errors must have had no effect.
func whileBusy(operation func() error, busy ...error) error {
	deadline := time.Now().Add(busyPatience)
	for pause := time.Millisecond; ; pause = min(2*pause, 100*time.Millisecond) {
		err := operation()
		if !isAny(err, busy...) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// rename can replace an open file only on NTFS. A member needs that when it receives a snapshot that it already has and
// is reading.
func rename(oldname, newname string) error {
	return whileBusy(func() error {
		err := os.Rename(oldname, newname)
		if errors.Is(err, windows.ERROR_ACCESS_DENIED) && replaceOpen(oldname, newname) {
			return nil
		}
		return err
	}, windows.ERROR_SHARING_VIOLATION, windows.ERROR_ACCESS_DENIED)
}

// replaceOpen renames within a directory with POSIX semantics, which os.Root requests and NTFS offers.
func replaceOpen(oldname, newname string) bool {
	dir := filepath.Dir(newname)
	if filepath.Dir(oldname) != dir {
		return false
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return false
	}
	defer root.Close()
	return root.Rename(filepath.Base(oldname), filepath.Base(newname)) == nil
}

// removedPrefix is the name prefix of a removed file that may still be open.
const removedPrefix = ".removed-"

func isRemoved(base string) bool { return strings.HasPrefix(base, removedPrefix) }

// remove frees a file's name immediately. On some file systems a deleted file keeps its name until its last handle is
// closed, and the name can be neither opened nor created meanwhile. remove therefore first renames the file to a name
// that List omits.
func remove(name string) error {
	info, err := os.Lstat(name)
	if err != nil {
		return err
	}
	if info.IsDir() {
		sweep(name)
		return os.Remove(name)
	}
	dir := filepath.Dir(name)
	removed := filepath.Join(dir, removedPrefix+rand.Text())
	if err := whileBusy(func() error { return os.Rename(name, removed) }, windows.ERROR_SHARING_VIOLATION); err != nil {
		return os.Remove(name) // a full disk may have no room for the longer name
	}
	sweep(dir)
	return nil
}

// sweep deletes the removed files of a directory, including any that a crash left. The next sweep retries a failure.
func sweep(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if isRemoved(e.Name()) {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

// lockFile takes a lock that belongs to the open file, so it is released when the process exits, and two opens in one
// process exclude each other. Windows blocks reads of a locked range, so the range is beyond the end of the file, and
// the directory can still be copied.
func lockFile(f *os.File) (unlock func(), err error) {
	h, beyond := windows.Handle(f.Fd()), windows.Overlapped{OffsetHigh: 1}
	err = windows.LockFileEx(h, windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, &beyond)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return nil, ErrLocked
	}
	if err != nil {
		return nil, &os.PathError{Op: "LockFileEx", Path: f.Name(), Err: err}
	}
	return func() { _ = windows.UnlockFileEx(h, 0, 1, 0, &beyond) }, nil
}

// syncDir flushes a directory, if the file system and the directory's permissions allow that. Otherwise the durability
// of names depends on the file system alone.
func syncDir(dir string) error {
	h, err := createFile(dir, windows.GENERIC_WRITE, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS)
	if err == nil {
		err = errors.Join(windows.FlushFileBuffers(h), windows.CloseHandle(h))
	}
	if err == nil || isAny(err, errors.ErrUnsupported, windows.ERROR_INVALID_FUNCTION, windows.ERROR_INVALID_PARAMETER,
		windows.ERROR_INVALID_HANDLE, windows.ERROR_ACCESS_DENIED, windows.ERROR_SHARING_VIOLATION) {
		return nil
	}
	return &os.PathError{Op: "sync", Path: dir, Err: err}
}
