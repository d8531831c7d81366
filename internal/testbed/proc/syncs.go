package proc

import (
	"bufio"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"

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
