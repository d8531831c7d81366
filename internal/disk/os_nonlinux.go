//go:build !linux

package disk

import (
	"errors"
	"os"
)

// syncData falls back to a full sync (on macOS Go's Sync asks the drive to
// flush its cache, F_FULLFSYNC; on Windows it is FlushFileBuffers).
func syncData(f *os.File) error { return f.Sync() }

// allocate is unsupported, so the caller grows a sparse file instead.
func allocate(*os.File, int64) error { return errors.ErrUnsupported }

func uncache(*os.File) {}
