package platform

import (
	"errors"
	"slices"
	"syscall"
)

// Is reports whether err is one of the given POSIX errors, or its equivalent on this system. Use Is in place of
// errors.Is: on Windows, syscall.ECONNREFUSED and the like compile, but no system call returns them.
func Is(err error, posix ...syscall.Errno) bool {
	is := func(e syscall.Errno) bool { return errors.Is(err, e) }
	return slices.ContainsFunc(posix, func(e syscall.Errno) bool { return is(e) || slices.ContainsFunc(equivalents[e], is) })
}
