package fsync

import (
	"os"

	"golang.org/x/sys/unix"
)

// methods lists this system's sync methods; Holdfast's WAL uses the first. Go's Sync is F_FULLFSYNC here, the only
// method that flushes the drive's cache.
var methods = []method{
	{name: "F_FULLFSYNC", sync: fullSync},
	{name: "fsync", sync: func(f *os.File, _, _ int64) error { return unix.Fsync(int(f.Fd())) }, lossy: lossyCache},
	{name: "O_DSYNC", flags: unix.O_DSYNC, lossy: lossyCache},
	{name: "none", lossy: lossyNone},
}

const lossyCache = "not durable on macOS: the data stays in the drive's cache"
