package proc

import (
	"bufio"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-db/holdfast/internal/base/platform"
)

// HangSyncs makes every later fsync and fdatasync of the running process block until release is called. It works for
// any server, but needs strace and the permission to trace the process.
func (m *Member) HangSyncs() (release func(), err error) {
	pid := m.Pid()
	if pid == 0 {
		return nil, fmt.Errorf("%w: %s", ErrNotRunning, m.Name)
	}
	cmd := exec.Command("strace", "-f", "-p", strconv.Itoa(pid), "-o", "/dev/null",
		"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=3600s")
	cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGKILL)
	messages, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("proc: hang the syncs of %s: %w", m.Name, err)
	}
	release = sync.OnceFunc(func() { // the kernel resumes the threads when their tracer exits
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	if line, _ := bufio.NewReader(messages).ReadString('\n'); !strings.Contains(line, " attached") {
		release()
		return nil, fmt.Errorf("proc: hang the syncs of %s: %s", m.Name, strings.TrimSpace(line))
	}
	return release, nil
}

// SyncDelay adds Delay to one in Period syncs. The zero value delays no sync.
type SyncDelay struct {
	Delay  time.Duration
	Period int
}

// injection returns strace's expression for the delay. strace counts each thread's calls separately, so the first delay
// is in the middle of a period: the share of delayed syncs then doesn't depend on the number of threads.
func (d SyncDelay) injection() string {
	return fmt.Sprintf("inject=fsync,fdatasync:delay_exit=%d:when=%d+%d", d.Delay.Microseconds(), (d.Period+1)/2, d.Period)
}

// delaySyncs makes a command run under strace, which delays the return of fsync and fdatasync. With -D the tracer
// is a separate process, so the member keeps its PID and its own CPU time.
//
// With --seccomp-bpf, strace stops a thread only at traced system calls, but only after the thread's first such call. Until
// then it stops the thread at every call. Tracing sigaltstack, which each Go thread calls when it starts, avoids that cost.
func delaySyncs(cmd *exec.Cmd, delay SyncDelay) error {
	if delay == (SyncDelay{}) {
		return nil
	}
	strace, err := exec.LookPath("strace")
	if err != nil {
		return fmt.Errorf("proc: delaying syncs needs Linux and strace: %w", err)
	}
	cmd.Path, cmd.Args = strace, append([]string{"strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null",
		"-e", "trace=fsync,fdatasync,sigaltstack", "-e", delay.injection()}, cmd.Args...)
	return nil
}
