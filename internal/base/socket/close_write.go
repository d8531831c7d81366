package socket

import (
	"errors"
	"net"
)

// CloseWrite shuts down the sending side of a connection. Wrappers of a connection forward the call
// with this function: net/http signals the end of a connection in this way before it waits for the
// client to read the last response.
func CloseWrite(conn net.Conn) error {
	if c, ok := conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return errors.ErrUnsupported
}

// CloseWrite shuts down the sending side of the connection.
func (c *Conn) CloseWrite() error { return CloseWrite(c.Conn) }
