package servertest

import (
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server"
)

// recorder records failures and logs instead of reporting them, and runs cleanup functions on request.
type recorder struct {
	testing.TB
	failures, logs []string
	cleanups       []func()
}

func (r *recorder) Failed() bool     { return len(r.failures) > 0 }
func (r *recorder) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *recorder) Logf(format string, args ...any) {
	r.logs = append(r.logs, fmt.Sprintf(format, args...))
}

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func (r *recorder) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	runtime.Goexit()
}

// want runs f, which must fail exactly once, with this text.
func (r *recorder) want(text string, f func()) {
	r.TB.Helper()
	r.failures = nil
	done := make(chan struct{})
	go func() { defer close(done); f() }()
	<-done
	if len(r.failures) != 1 || !strings.Contains(r.failures[0], text) {
		r.TB.Errorf("failures %q, want one with %q", r.failures, text)
	}
}

func (r *recorder) finish() {
	for len(r.cleanups) > 0 {
		last := r.cleanups[len(r.cleanups)-1]
		r.cleanups = r.cleanups[:len(r.cleanups)-1]
		last()
	}
}

func TestMisuse(t *testing.T) {
	t.Parallel()
	r := &recorder{TB: t}
	defer r.finish()
	r.want("at least 1 member, got 0", func() { Start(r, 0) })
	r.want("at least 1 member, got -1", func() { Start(r, -1) })
	r.want("Config.Logger", func() { Start(r, 1, func(c *server.Config) { c.Logger = slog.Default() }) })
	r.want("invalid configuration of member 0", func() { Start(r, 1, func(c *server.Config) { c.LogLevel = "loud" }) })
	r.want("partitions need http or https", func() {
		Start(r, 1, func(c *server.Config) { c.InitialAdvertisePeerURLs = "unix://peer:1" })
	})
	r.want("member 0 exited during startup: data directory", func() { Start(r, 1, func(c *server.Config) { c.DataDir = os.Args[0] }) })

	c := Start(r, 2)
	r.want("Kill: there is no member 2; indexes are 0 to 1", func() { c.Kill(0, 2) })
	r.want("Client: there is no member -1", func() { c.Client(-1) })
	r.want("Log: there is no member 2", func() { c.Log(2) })
	r.want("PowerLoss: no member given", func() { c.PowerLoss() })
	r.want("Partition: member 1 is listed twice", func() { c.Partition(1, 1) })
	r.want("Partition: all members are on one side", func() { c.Partition(0, 1) })
	r.want("Restart: member 0 is still running", func() { c.Restart(0) })
	c.Partition(0)
	r.want("Leader: no majority of the 2 members", func() { c.Leader() })
	c.Kill(1)
	r.want("Stop: member 1 is not running", func() { c.Stop(0, 1) })
	if !c.members[0].process.Running() {
		t.Error("a rejected call stopped member 0")
	}
}

func listens(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// TestMemberExitsWithoutTheTest closes the control connection, as the exit of the test binary does. On systems other
// than Linux and Windows, nothing else terminates the member. The exit is unexpected, so it also fails the test.
func TestMemberExitsWithoutTheTest(t *testing.T) {
	t.Parallel()
	r := &recorder{TB: t}
	c := Start(r, 1)
	c.members[0].disconnect()
	select {
	case <-c.members[0].process.Exited():
	case <-time.After(timeout):
		t.Error("the member is still running")
	}
	r.want("member 0 exited unexpectedly with code 1: servertest: lost the connection", r.finish)
}

// TestCleanup runs a test binary whose test passes, fails, panics or exits without cleanup.
func TestCleanup(t *testing.T) {
	const variable = "SERVERTEST_OUTCOME"
	if outcome := os.Getenv(variable); outcome != "" {
		c := Start(t, 1)
		fmt.Printf("member at %s\n", c.Addr(0))
		map[string]func(){"pass": func() {}, "fail": t.Fail, "panic": func() { panic("boom") }, "exit": func() { os.Exit(3) }}[outcome]()
		return
	}
	t.Parallel()
	for _, outcome := range []string{"pass", "fail", "panic", "exit"} {
		tmp := t.TempDir()
		cmd := exec.Command(os.Args[0], "-test.run=^TestCleanup$", "-test.v")
		cmd.Env = append(os.Environ(), variable+"="+outcome, "GOTMPDIR="+tmp, "TMPDIR="+tmp, "GORACE=atexit_sleep_ms=0")
		out, err := cmd.CombinedOutput()
		address := regexp.MustCompile(`member at (\S+)`).FindSubmatch(out)
		if address == nil || (err == nil) != (outcome == "pass") {
			t.Fatalf("%s: %v\n%s", outcome, err, out)
		}
		if logs := strings.Contains(string(out), "ready to serve client requests"); logs != (outcome == "fail" || outcome == "panic") {
			t.Errorf("%s: logs printed = %t\n%s", outcome, logs, out)
		}
		poll.Until(t, "the member to exit after the outcome "+outcome, func() bool { return !listens(string(address[1])) })
		if left, _ := os.ReadDir(tmp); (len(left) > 0) != (outcome == "exit") {
			t.Errorf("%s: the temporary directory holds %v", outcome, left)
		}
	}
}
