package tcpproxy

import (
	"io"
	"net"
)

// halfCloser is a connection that can close one direction; TCP's can.
type halfCloser interface{ CloseWrite() error }

// copyBothWays returns when both directions have ended.
func copyBothWays(a, b net.Conn) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		copyOneWay(a, b)
	}()
	copyOneWay(b, a)
	<-done
}

// copyOneWay forwards the end of src to dst. After an error, data may be lost
// in either direction, so both connections are closed.
func copyOneWay(dst, src net.Conn) {
	_, err := io.Copy(dst, src) // between two TCP sockets the kernel does it
	if half, ok := dst.(halfCloser); ok && err == nil && half.CloseWrite() == nil {
		return
	}
	dst.Close()
	src.Close()
}
