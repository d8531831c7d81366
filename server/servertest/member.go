package servertest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// member is the test's handle on a member's process. child.go is the other end of the control connection.
type member struct {
	launch
	process *proc.Member
	killed  bool // the last process was expected to exit uncleanly

	listener *net.TCPListener // for the control connection, between start and connect
	control  net.Conn
	replies  *json.Decoder
}

// newProcesses prepares n processes that run the test binary.
func newProcesses(t testing.TB, n int) (*proc.Cluster, error) {
	binary, err := os.Executable()
	if err != nil {
		return nil, err
	}
	finished := make(chan struct{})
	t.Cleanup(func() { close(finished) })
	// Linux kills a member when the thread that started it exits, and Go terminates a thread when a goroutine that is
	// locked to it returns. Holding the thread keeps the test's own goroutines off it.
	spawn := func(_ int, start func() error) error {
		started := make(chan error)
		go func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			started <- start()
			<-finished
		}()
		return <-started
	}
	return proc.New(proc.Options{Binary: binary, Members: n, Dir: t.TempDir(), Spawn: spawn})
}

// start starts the process, which then dials the control connection.
func (m *member) start() (err error) {
	m.disconnect()
	if m.listener, err = net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}); err != nil {
		return err
	}
	m.killed = false
	return m.process.StartCommand(func(cmd *exec.Cmd) {
		cmd.Args, cmd.Dir = cmd.Args[:1], ""
		// Under -race, a data race makes the member exit, which fails the test.
		race := strings.TrimSpace("halt_on_error=1 atexit_sleep_ms=0 " + os.Getenv("GORACE"))
		cmd.Env = append(os.Environ(), controlVariable+"="+m.listener.Addr().String(), "GORACE="+race)
	})
}

// connect accepts the control connection and sends the configuration.
func (m *member) connect() (err error) {
	defer m.listener.Close()
	for began := time.Now(); ; {
		_ = m.listener.SetDeadline(time.Now().Add(50 * time.Millisecond))
		if m.control, err = m.listener.Accept(); err == nil {
			m.replies = json.NewDecoder(m.control)
			return m.send(m.launch)
		}
		if !m.process.Running() {
			m.killed = true // reported here, and not again at cleanup
			return errors.New("the test binary exited before it ran the server; check the log for a failing init function")
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) > timeout {
			return fmt.Errorf("the test binary did not run the server: %w", err)
		}
	}
}

func (m *member) disconnect() {
	if m.listener != nil {
		m.listener.Close()
	}
	if m.control != nil {
		m.control.Close()
	}
}

func (m *member) send(message any) error {
	_ = m.control.SetDeadline(time.Now().Add(timeout))
	return json.NewEncoder(m.control).Encode(message)
}

// status returns the zero status if the process doesn't reply, as when it has just exited.
func (m *member) status() (s status) {
	if m.send(commandStatus) != nil || m.replies.Decode(&s) != nil {
		return status{}
	}
	return s
}

// failure returns an error if the last process exited uncleanly although the test didn't kill it.
func (m *member) failure() error {
	if m.killed || m.process.Exited() == nil || m.process.Running() || m.process.ExitCode() == 0 {
		return nil
	}
	return fmt.Errorf("exited unexpectedly with code %d: %s", m.process.ExitCode(), m.process.LogTail(1))
}
