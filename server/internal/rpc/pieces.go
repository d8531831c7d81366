package rpc

import (
	"encoding/binary"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/mem"
)

// Piecewise is the response of a unary method that is encoded while it is sent, so that a slow client
// holds one piece in memory instead of the whole message. A handler may return one only if the
// grpc.ServerTransportStream of its context reports SendsPieces.
type Piecewise interface {
	// Pieces returns the exact size of the encoding, and a function that passes the encoding to send, piece by piece.
	// send takes ownership of each buffer, and blocks while the client is behind. encode is called exactly once. If it
	// is nil, the codec encodes the response as usual.
	Pieces() (size int, encode func(send func(mem.Buffer) error) error)
}

// SendsPieces reports whether the handler may return a Piecewise response. Compression and the
// stats.Handler need the whole message.
func (t *transportStream) SendsPieces() bool {
	return !(*call)(t).compresses() && t.conn.server.Stats == nil
}

// sendPieces sends one message in pieces. If encode fails, it resets the stream, because the message is incomplete.
func (k *call) sendPieces(size int, encode func(send func(mem.Buffer) error) error) error {
	c := k.conn
	c.mu.Lock()
	k.sendHeader()
	k.inMessage = true
	k.enqueue(mem.BufferSlice{mem.SliceBuffer(binary.BigEndian.AppendUint32([]byte{0}, uint32(size)))})
	c.mu.Unlock()
	err := encode(func(piece mem.Buffer) error {
		size -= piece.Len()
		c.mu.Lock()
		k.enqueue(mem.BufferSlice{piece})
		c.mu.Unlock()
		c.flushSoon() // not flush: a blocked socket must not keep this handler beyond its deadline
		return k.awaitSent()
	})
	if err == nil && size != 0 {
		panic("rpc: the encoded pieces do not add up to the response's size")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	k.inMessage = false
	if err != nil && !k.closed {
		c.resetStream(k.id, http2.ErrCodeCancel)
	}
	return err
}
