package portmux

import (
	"net"
	"sync"
)

// Conns is a set of connections that are closed together. The zero value is
// empty.
type Conns struct {
	mu    sync.Mutex
	open  map[net.Conn]struct{}
	ended bool
}

// Add reports false if the set has ended: the caller must then close the
// connection.
func (c *Conns) Add(conn net.Conn) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ended {
		return false
	}
	if c.open == nil {
		c.open = map[net.Conn]struct{}{}
	}
	c.open[conn] = struct{}{}
	return true
}

// Remove takes a connection out without closing it.
func (c *Conns) Remove(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, conn)
}

// End closes all connections; later ones are refused.
func (c *Conns) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for conn := range c.open {
		conn.Close()
	}
	c.open, c.ended = nil, true
}
