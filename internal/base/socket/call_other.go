//go:build !unix

package socket

import "syscall"

// possible is false: net's own calls are used.
const possible = false

func read(uintptr, []byte) (int, syscall.Errno)  { return 0, 0 }
func write(uintptr, []byte) (int, syscall.Errno) { return 0, 0 }
