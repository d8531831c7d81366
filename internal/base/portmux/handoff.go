package portmux

import (
	"net"
	"sync"
)

// Handoff is a listener that accepts the connections passed to Give.
type Handoff struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

// NewHandoff returns a listener that must be closed.
func NewHandoff() *Handoff {
	return &Handoff{conns: make(chan net.Conn), done: make(chan struct{})}
}

// Give passes a connection on, or closes it if the listener is closed.
func (h *Handoff) Give(c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.done:
		c.Close()
	}
}

// Accept implements net.Listener.
func (h *Handoff) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *Handoff) Close() error {
	h.once.Do(func() { close(h.done) })
	return nil
}

// Addr implements net.Listener. The connections may come from several
// addresses, so it returns none of them.
func (h *Handoff) Addr() net.Addr { return &net.TCPAddr{} }
