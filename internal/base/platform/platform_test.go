package platform

import (
	"net"
	"syscall"
	"testing"
)

// TestIsKnowsRealErrors provokes the errors, so that each system is asked for its own numbers.
func TestIsKnowsRealErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	if _, err := net.Listen("tcp", address); !Is(err, syscall.EADDRINUSE) || Is(err, syscall.ECONNREFUSED) {
		t.Errorf("listening twice: %#v", err)
	}
	client, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	server.Close()
	for err == nil {
		_, err = client.Write([]byte{0})
	}
	if !Is(err, syscall.ECONNRESET, syscall.EPIPE) {
		t.Errorf("writing to a closed connection: %v", err)
	}
	l.Close()
	if _, err := net.Dial("tcp", address); !Is(err, syscall.EPIPE, syscall.ECONNREFUSED) {
		t.Errorf("dialling a closed port: %v", err)
	}
	if Is(nil, syscall.EIO) {
		t.Error("nil is an error")
	}
}
