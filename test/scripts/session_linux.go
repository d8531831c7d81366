package scripts

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-db/holdfast/internal/test/testpty"
)

func startLeader(cmd *exec.Cmd, terminal bool) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: terminal}
	return cmd.Start()
}

// sessionOf returns the session of a process, or -1 if the process is gone.
func sessionOf(pid int) int {
	id, err := unix.Getsid(pid)
	if err != nil {
		return -1
	}
	return id
}

func openTerminal() (ours, theirs *os.File, err error) { return testpty.Open() }
