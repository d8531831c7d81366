package peerhttp

import (
	"net"
	"testing"

	"github.com/holdfast-db/holdfast/server/internal/peerkeys"
	"github.com/holdfast-db/holdfast/transport"
	"github.com/holdfast-db/holdfast/transport/peering"
	"github.com/holdfast-db/holdfast/transport/tcp"
)

// A waiting member would ask a caller for entries, so a closed port must not count a stranger.
func TestStrangerIsNoCaller(t *testing.T) {
	for closed, want := range map[bool]int{false: 1, true: 0} {
		stored := peering.StoredKeys{Seed: make([]byte, 32), Introduction: peering.Introduction{Closed: closed}}
		callers := &Callers{Keys: &peerkeys.File{Keys: tcp.NewKeys(peering.NewKeyring(peering.KeyConfig{}, stored))}}
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		sorted := make(chan net.Conn, 1)
		go callers.Accept(listener, func(conn net.Conn) { sorted <- conn })
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		hello := transport.AppendHello(nil, transport.Hello{From: 2, URLs: "http://n2:2380"})
		if _, err := conn.Write(transport.AppendFrame(nil, transport.KindHello, hello)); err != nil {
			t.Fatal(err)
		}
		(<-sorted).Close()
		if got := len(callers.Hellos()); got != want {
			t.Errorf("closed %t: %d callers", closed, got)
		}
	}
}
