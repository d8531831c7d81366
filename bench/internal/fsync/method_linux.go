package fsync

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// methods lists this system's sync methods; Holdfast's WAL uses the first.
var methods = []method{
	{name: "fdatasync", sync: func(f *os.File, _, _ int64) error {
		return repeat(func() error { return unix.Fdatasync(int(f.Fd())) })
	}},
	{name: "fsync", sync: fullSync},
	{name: "O_DSYNC", flags: unix.O_DSYNC},
	{name: "O_DIRECT+O_DSYNC", flags: unix.O_DIRECT | unix.O_DSYNC, direct: true},
	{name: "sync_file_range", sync: func(f *os.File, offset, size int64) error {
		const all = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
		return repeat(func() error { return unix.SyncFileRange(int(f.Fd()), offset, size, all) })
	}, lossy: "not durable: it flushes neither file metadata nor the drive's write cache"},
	{name: "none", lossy: lossyNone},
}

// repeat makes a system call again that a signal interrupted before it began.
func repeat(call func() error) error {
	for {
		if err := call(); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// allocate reserves blocks without writing them.
func allocate(f *os.File, size int64) error {
	return os.NewSyscallError("fallocate", repeat(func() error { return unix.Fallocate(int(f.Fd()), 0, 0, size) }))
}
