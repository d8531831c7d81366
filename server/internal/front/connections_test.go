package front

import (
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// Clients' connections can't use up the descriptors that the member needs.
func TestConnectionLimitReservesDescriptors(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := newConnectionLimit(descriptorsReserved+2, time.Minute, slog.New(slog.DiscardHandler))
	l := r.listener(inner)
	accepted := make(chan net.Conn, 3)
	ended := make(chan error, 1)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				ended <- err
				return
			}
			accepted <- conn
		}
	}()
	for range 3 {
		conn, err := net.Dial("tcp", inner.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
	}
	first := <-accepted
	second := <-accepted
	select {
	case <-accepted:
		t.Fatal("a third connection over a limit of two")
	case <-time.After(50 * time.Millisecond):
	}
	for range 2 { // closing twice frees one slot
		first.Close()
	}
	third := <-accepted
	select {
	case <-accepted:
		t.Fatal("one close freed two slots")
	case <-time.After(50 * time.Millisecond):
	}
	l.Close()
	if err := <-ended; err == nil {
		t.Error("a closed listener accepts")
	}
	second.Close()
	third.Close()
}

// A client that reads nothing is disconnected, so that the responses waiting
// for it are freed.
func TestStalledClientIsDisconnected(t *testing.T) {
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := newConnectionLimit(0, 100*time.Millisecond, slog.New(slog.DiscardHandler)).listener(inner)
	defer l.Close()
	client, err := net.Dial("tcp", inner.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.(*clientConn).served.Store(true)
	piece := make([]byte, 1<<20)
	for end := time.Now().Add(poll.Limit); ; {
		if _, err := conn.Write(piece); err != nil {
			if timeout, ok := err.(net.Error); !ok || !timeout.Timeout() {
				t.Errorf("%v", err)
			}
			return
		}
		if time.Now().After(end) {
			t.Fatal("a client that reads nothing takes everything")
		}
	}
}
