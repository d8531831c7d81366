//go:build unix

package platform

import (
	"errors"
	"os"
	"syscall"
)

// sentinel is an idle process in a job's group that SIGINT kills, which reveals Ctrl-C to its parent. The command's
// exit code can't reveal Ctrl-C: a command may catch the signal, or exit with 130 for another reason.
type sentinel struct {
	pid   int
	input *os.File // the sentinel exits when this pipe is closed
}

// startSentinel returns nil if the process can't start, as in a container without a shell.
func startSentinel(group int) *sentinel {
	r, w, err := os.Pipe()
	if err != nil {
		return nil
	}
	defer r.Close()
	pid, err := syscall.ForkExec("/bin/sh", []string{"sh", "-c", "trap '' HUP QUIT TERM USR1 USR2; read holdfast_awaits_ctrl_c"},
		&syscall.ProcAttr{Files: []uintptr{r.Fd()}, Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: group}})
	if err != nil {
		w.Close()
		return nil
	}
	return &sentinel{pid, w}
}

// stop ends and reaps the sentinel. Unlike a signal, the end of its input can't overtake a pending SIGINT.
func (s *sentinel) stop() (state syscall.WaitStatus) {
	s.input.Close()
	for {
		_ = syscall.Kill(s.pid, syscall.SIGCONT)
		if _, err := syscall.Wait4(s.pid, &state, syscall.WUNTRACED, nil); !errors.Is(err, syscall.EINTR) && (err != nil || !state.Stopped()) {
			return state
		}
	}
}
