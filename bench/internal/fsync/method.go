package fsync

import "os"

// method is a system call or an open flag that makes a write durable.
type method struct {
	name   string
	flags  int                                        // with which the file is opened
	direct bool                                       // the flags need a write's memory to begin at a multiple of blockBytes
	sync   func(f *os.File, offset, size int64) error // of what was just written; nil for nothing
	lossy  string                                     // what a power failure may take, "" for a durable method
}

func fullSync(f *os.File, _, _ int64) error { return f.Sync() }

const lossyNone = "not durable: a power failure loses data that is still in the page cache"
