//go:build unix && (!linux || race)

package socket

import (
	"errors"
	"syscall"
)

// Here the scheduler is told after all: other systems have no stable system calls, and the race
// detector learns from these functions what the other end of a connection has seen.

const possible = true

func read(fd uintptr, b []byte) (int, syscall.Errno)  { return result(syscall.Read(int(fd), b)) }
func write(fd uintptr, b []byte) (int, syscall.Errno) { return result(syscall.Write(int(fd), b)) }

func result(n int, err error) (int, syscall.Errno) {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return 0, errno
	}
	return n, 0
}
