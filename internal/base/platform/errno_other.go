//go:build !windows

package platform

import "syscall"

var equivalents map[syscall.Errno][]syscall.Errno
