package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// startAlone starts the server as a shell would, with the shell's signals and the given stderr, and returns the process
// and its client URL. A `trap` before exec is how nohup leaves SIGHUP ignored.
func startAlone(t *testing.T, shell string, stderr *os.File, args ...string) (*exec.Cmd, string) {
	t.Helper()
	client := "http://" + proc.UnusedAddress(t)
	peer := "http://" + proc.UnusedAddress(t)
	cmd := exec.Command("sh", append([]string{"-c", shell + `exec "$0" "$@"`, serverBinary, "--data-dir", filepath.Join(t.TempDir(), "data"),
		"--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
		"--initial-cluster", "default=" + peer}, args...)...)
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	poll.Until(t, "the member to be healthy", func() bool { return answers(client + "/health") })
	return cmd, client
}

func answers(url string) bool {
	client := http.Client{Timeout: poll.Limit}
	r, err := client.Get(url)
	if err != nil {
		return false
	}
	r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// endsOn sends a signal and reports the exit code, -1 if the process doesn't exit.
func endsOn(cmd *exec.Cmd, s os.Signal) int {
	_ = cmd.Process.Signal(s)
	ended := make(chan struct{})
	go func() {
		_ = cmd.Wait() // its exit code is read below
		close(ended)
	}()
	select {
	case <-ended:
		return cmd.ProcessState.ExitCode()
	case <-time.After(poll.Limit):
		return -1
	}
}

// undoNohup gives children the default handling of SIGHUP, even if the tests run under nohup. A child inherits an
// ignored signal, but not a handler.
func undoNohup() {
	if signal.Ignored(syscall.SIGHUP) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
}

// TestNohup: a member that was started with SIGHUP ignored survives its terminal; any other stops cleanly.
func TestNohup(t *testing.T) {
	t.Parallel()
	undoNohup()
	log := must(os.Create(filepath.Join(t.TempDir(), "log")))(t)
	defer log.Close()
	cmd, client := startAlone(t, `trap "" HUP; `, log)
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if !answers(client + "/health") {
		t.Error("a member under nohup ended with SIGHUP")
	}
	if code := endsOn(cmd, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	if text := string(must(os.ReadFile(log.Name()))(t)); !strings.Contains(text, `"signal":"terminated"`) {
		t.Errorf("the member didn't stop for SIGTERM, which came after SIGHUP:\n%s", text)
	}
	cmd, _ = startAlone(t, "", nil)
	if code := endsOn(cmd, syscall.SIGHUP); code != 0 {
		t.Errorf("exit code %d after SIGHUP", code)
	}
}

// TestStderrIsNotRead: a member whose log is not read drops lines, serves, and stops when it is asked to.
func TestStderrIsNotRead(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd, client := startAlone(t, "", w, "--warning-unary-request-duration", "1ns")
	w.Close()
	for i := range 600 { // a pipe holds 64 KiB, some 150 lines
		put := must(http.Post(client+"/v3/kv/put", "application/json", strings.NewReader(`{"key":"YQ==","value":"YQ=="}`)))(t)
		put.Body.Close()
		if put.StatusCode != http.StatusOK {
			t.Fatalf("put %d: %s", i, put.Status)
		}
	}
	if !answers(client + "/health") {
		t.Error("/health doesn't answer")
	}
	if code := endsOn(cmd, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
}

// TestStderrIsClosed checks that a member outlives the process that reads its log.
func TestStderrIsClosed(t *testing.T) {
	t.Parallel()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd, _ := startAlone(t, "", w)
	w.Close()
	r.Close()
	if code := endsOn(cmd, syscall.SIGTERM); code != 0 { // the member logs its shutdown
		t.Errorf("exit code %d after SIGTERM", code)
	}
}
