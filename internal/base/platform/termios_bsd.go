//go:build unix && !(linux || solaris || aix)

package platform

import "golang.org/x/sys/unix"

const (
	getTermios = unix.TIOCGETA
	setTermios = unix.TIOCSETA
)
