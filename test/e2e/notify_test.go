//go:build unix

package e2e

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// TestServiceManagerIsNotifiedWhenReady: systemd takes a unit with Type=notify, as distributions' packages of etcd have
// it, for started when the process notifies it. A member does so once it serves clients, which needs a quorum.
func TestServiceManagerIsNotifiedWhenReady(t *testing.T) {
	t.Parallel()
	socket, address := notifySocket(t)
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3, Env: []string{"NOTIFY_SOCKET=" + address}})

	if err := c.Members[0].Start(); err != nil {
		t.Fatal(err)
	}
	if said := receiveCommand(t, socket, 2*time.Second); said != "" {
		t.Errorf("without a quorum it notifies %q", said)
	}
	for _, m := range c.Members[1:] {
		if err := m.Start(); err != nil {
			t.Fatal(err)
		}
	}
	for range c.Members {
		if said := receiveCommand(t, socket, poll.Limit); said != "READY=1" {
			t.Fatalf("it notifies %q", said)
		}
	}
	if err := c.WaitReady(patient(t)); err != nil {
		t.Error(err)
	}
}

// TestServiceManagerLearnsWhatMemberWaitsFor: "systemctl status" shows the last STATUS.
func TestServiceManagerLearnsWhatMemberWaitsFor(t *testing.T) {
	t.Parallel()
	needsHoldfast(t)
	socket, address := notifySocket(t)
	c := proc.NewForTest(t, proc.Options{Binary: serverBinary, Members: 3})
	notify := func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, "NOTIFY_SOCKET="+address) }
	await := func(text string) (before string) {
		t.Helper()
		for said := ""; !strings.Contains(said, text); {
			before = said
			said = receive(t, socket, poll.Limit)
			if said == "" || strings.Contains(said, "\n") {
				t.Fatalf("it notifies %q after %q, want one line with %q", said, before, text)
			}
		}
		return before
	}
	m := c.Members[0]
	m.SetExtra("--initial-cluster-state=existing")
	check(t, m.StartCommand(notify))
	await("STATUS=waiting to join the cluster")
	check(t, m.Kill())
	m.SetExtra()
	check(t, m.StartCommand(notify))
	await("waiting for n2=" + c.Members[1].PeerURL + ", n3=")
	check(t, c.Members[1].Start())
	await("waiting for n3=")
	check(t, c.Members[2].Start())
	if last := await("READY=1"); last != "STATUS=" {
		t.Errorf("a member that serves shows %q", last)
	}
}

func notifySocket(t *testing.T) (*net.UnixConn, string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "notify") // a socket's path has to be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	address := filepath.Join(dir, "s")
	socket := must(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"}))(t)
	t.Cleanup(func() { _ = socket.Close() })
	return socket, address
}

// receiveCommand is like receive, but skips the texts for "systemctl status".
func receiveCommand(t *testing.T, socket *net.UnixConn, within time.Duration) string {
	t.Helper()
	for end := time.Now().Add(within); ; {
		if said := receive(t, socket, time.Until(end)); !strings.HasPrefix(said, "STATUS=") {
			return said
		}
	}
}

// receive returns the next notification, "" if there is none in time.
func receive(t *testing.T, socket *net.UnixConn, within time.Duration) string {
	t.Helper()
	if err := socket.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 4096)
	n, err := socket.Read(buf)
	if err != nil && !os.IsTimeout(err) {
		t.Fatal(err)
	}
	return string(buf[:max(n, 0)])
}
