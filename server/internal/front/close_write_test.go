package front

import (
	"io"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/portmux"
	"github.com/holdfast-db/holdfast/internal/base/socket"
)

// net/http keeps a finished connection open for 500 ms. Unless its CloseWrite passes all wrappers,
// a client may send another request in that time, and lose it.
func TestCloseWriteReachesClient(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	limited := newConnectionLimit(1000, time.Minute, slog.New(slog.DiscardHandler)).listener(listener)
	defer limited.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := limited.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	if err := socket.CloseWrite(&portmux.Conn{Conn: accepted}); err != nil {
		t.Fatal(err)
	}
	client.SetDeadline(time.Now().Add(time.Minute))
	if _, err := client.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the client reads %v, want EOF", err)
	}
}
