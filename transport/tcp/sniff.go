package tcp

import (
	"io"
	"net"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/transport/peering"
)

// protocol is the protocol of a connection, as detected from its first bytes.
type protocol uint8

const (
	speaksFrames protocol = iota
	speaksHTTP
	speaksTunnel
)

// sniff detects the protocol from the first four bytes of a connection, and returns a connection that
// replays those bytes. Every frame starts with a four-byte length, so the bytes are unambiguous: an HTTP
// method, read as a length, exceeds every frame limit, and the frame that opens a relay or callback is
// shorter than any handshake frame.
func sniff(conn net.Conn) (same net.Conn, _ protocol, _ error) {
	head := make([]byte, 4)
	if _, err := io.ReadFull(conn, head); err != nil {
		if err == io.ErrUnexpectedEOF {
			err = io.EOF
		}
		return nil, speaksFrames, err
	}
	same = &portmux.Conn{Conn: conn, Head: head}
	switch string(head) {
	case "GET ", "POST":
		return same, speaksHTTP, nil
	case string([]byte{peering.TunnelBytes, 0, 0, 0}):
		return same, speaksTunnel, nil
	}
	return same, speaksFrames, nil
}
