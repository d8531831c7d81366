package portmux

import (
	"bytes"
	"net"

	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// Preface begins every HTTP/2 connection without TLS (RFC 9113 §3.4). It tells
// gRPC from HTTP/1.1, where the first word is a method.
var Preface = []byte("PRI * HTTP/2.0")

// TLSRecord is the first byte of a TLS connection (RFC 8446 §5.1: handshake).
const TLSRecord = 0x16

// Sniff reads until it has the whole preface, or bytes that differ from it.
func Sniff(conn net.Conn) ([]byte, error) {
	head := make([]byte, 0, len(Preface))
	for len(head) < cap(head) && bytes.HasPrefix(Preface, head) {
		n, err := conn.Read(head[len(head):cap(head)])
		head = head[:len(head)+n]
		if err != nil && len(head) == 0 {
			return nil, err
		}
		if err != nil {
			break
		}
	}
	return head, nil
}

// Conn returns the bytes that Sniff has read before those that follow.
type Conn struct {
	net.Conn
	Head []byte
}

// WriteNow is socket.WriteNow.
func (c *Conn) WriteNow(p []byte) int { return socket.WriteNow(c.Conn, p) }

// CloseWrite is socket.CloseWrite.
func (c *Conn) CloseWrite() error { return socket.CloseWrite(c.Conn) }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(c.Head) > 0 {
		n := copy(p, c.Head)
		c.Head = c.Head[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}
