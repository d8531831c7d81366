package proc

import (
	"net"
	"syscall"
)

// closeProbe closes a listener so that its port can be bound at once. A child process that is being started has a copy
// of every descriptor until it executes its program, and that copy would go on listening after a plain Close.
func closeProbe(l net.Listener) {
	if raw, err := l.(*net.TCPListener).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = syscall.Shutdown(int(fd), syscall.SHUT_RD) }) // Close follows in any case
	}
	l.Close()
}
