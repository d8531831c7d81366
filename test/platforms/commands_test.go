package platforms

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// background starts a command and waits for a text in its output. The function that it returns interrupts the command,
// which must then exit with code 0.
func background(t *testing.T, cmd *exec.Cmd, ready string) (interrupt func()) {
	out := &proc.Output{}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, 10*time.Second
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(patience); !strings.Contains(out.String(), ready); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s has not printed %q:\n%s", cmd, ready, out)
		}
	}
	return func() {
		_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier exit
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v\n%s", cmd, err, out)
		}
	}
}

// play returns the film of a story, as the page requests it.
func (b *build) play(t *testing.T) string {
	address := proc.UnusedAddress(t)
	defer background(t, b.command(t, "explore", "--open=false", "--listen", address), address)()
	response, err := http.Post("http://"+address+"/api/play", "application/json", strings.NewReader(`{"story": "figure-8"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	film, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s, %v: %s", response.Status, err, film)
	}
	return string(film)
}

func (b *build) testLocal(t *testing.T) {
	if b.system != "windows" {
		t.Skip("a program under qemu-user cannot start another without binfmt_misc")
	}
	var address string
	for range 22 { // local needs a range of ports, and FreePort counts up
		next := proc.UnusedAddress(t)
		if address == "" {
			address = next
		}
	}
	_, port, _ := net.SplitHostPort(address)
	interrupt := background(t, b.command(t, "local", "--port", port), "The cluster is ready")
	err := ask(t.Context(), address, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "k", "v")
		return err
	})
	if err != nil {
		t.Error(err)
	}
	succeed(t, b.command(t, "status", "--endpoints", address))
	interrupt()
	if conn, err := net.Dial("tcp", address); err == nil {
		conn.Close()
		t.Error("a member has outlived the command")
	}
}

func (b *build) testBench(t *testing.T) {
	member := proc.StartForTest(t, proc.Options{Binary: b.holdfast, Members: 1}).Members[0]
	own := ""
	if b.system != "windows" {
		own = "--binary " + b.holdfast // see testLocal
	}
	for _, args := range []string{
		"fsync . --slice 20ms",
		"wal . --slice 20ms",
		"replication . --slice 100ms",
		"kv put --for 200ms --keys 100 --clients 2 --endpoints " + member.ClientURL,
		"failover " + own,
		"load 1000 --settle 0s " + own,
	} {
		if out := succeed(t, b.command(t, strings.Fields("bench "+args+" --rounds 1")...)); !strings.Contains(out, "p99") {
			t.Errorf("bench %s printed no table:\n%s", args, out)
		}
	}
}
