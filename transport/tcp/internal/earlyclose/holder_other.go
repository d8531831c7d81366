//go:build !linux

package earlyclose

import (
	"errors"
	"syscall"
)

// Holder is a stub: on this platform, a thread can't have a private file descriptor table.
type Holder struct{}

// Start returns errors.ErrUnsupported.
func Start() (*Holder, error) { return nil, errors.ErrUnsupported }

// Hold is never called, because Start fails.
func (*Holder) Hold(syscall.Conn) error { return errors.ErrUnsupported }

// Close is never called, because Start fails.
func (*Holder) Close() {}
