package tcp

import (
	"io"
	"net"

	"github.com/holdfast-db/holdfast/internal/peering"
	"github.com/holdfast-db/holdfast/internal/portmux"
)

// protocol is the protocol of a connection, as detected from its first bytes.
type protocol uint8

const (
	speaksFrames protocol = iota
	speaksHTTP
	speaksTunnel
)

// sniff detects the protocol from the first four bytes of a connection, and returns a connection that replays
// those bytes. The bytes are unambiguous when read as a frame length: an HTTP method exceeds every frame limit,
// and a tunnel frame is shorter than any Hello.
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
