package proc

import (
	"net"
	"testing"
)

func TestCopyOfProbeDoesNotKeepPort(t *testing.T) {
	port, err := FreePort()
	if err != nil {
		t.Fatal(err)
	}
	probe, err := listenLoopback(port)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := probe.(*net.TCPListener).File() // as a child process has it between fork and exec
	if err != nil {
		t.Fatal(err)
	}
	defer inherited.Close()
	closeProbe(probe)
	l, err := listenLoopback(port)
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
}
