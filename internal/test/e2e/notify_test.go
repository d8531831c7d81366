//go:build unix

package e2e

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestServiceManagerIsNotifiedWhenReady: systemd takes a unit with Type=notify, as distributions' packages of etcd have
// it, for started when the process notifies it. A member does so once it serves clients, which needs a quorum.
func TestServiceManagerIsNotifiedWhenReady(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "notify") // a socket's path has to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	address := filepath.Join(dir, "s")
	socket := must(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"}))(t)
	t.Cleanup(func() { _ = socket.Close() })
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3, Env: []string{"NOTIFY_SOCKET=" + address}})

	if err := c.Members[0].Start(); err != nil {
		t.Fatal(err)
	}
	if said := receive(t, socket, 2*time.Second); said != "" {
		t.Errorf("without a quorum it notifies %q", said)
	}
	for _, m := range c.Members[1:] {
		if err := m.Start(); err != nil {
			t.Fatal(err)
		}
	}
	for range c.Members {
		if said := receive(t, socket, poll.Limit); said != "READY=1" {
			t.Fatalf("it notifies %q", said)
		}
	}
	if err := c.WaitReady(patient(t)); err != nil {
		t.Error(err)
	}
}

// receive returns the next notification, "" if there is none in time.
func receive(t *testing.T, socket *net.UnixConn, within time.Duration) string {
	t.Helper()
	if err := socket.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 256)
	n, err := socket.Read(buf)
	if err != nil && !os.IsTimeout(err) {
		t.Fatal(err)
	}
	return string(buf[:n])
}
