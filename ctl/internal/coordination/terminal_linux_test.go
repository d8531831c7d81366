package coordination

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// atTerminal runs a shell script with a new controlling terminal.
func (f fixture) atTerminal(script string) *process {
	fd := must(unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_CLOEXEC|unix.O_NONBLOCK, 0))
	must(0, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	terminal := must(os.OpenFile(fmt.Sprint("/dev/pts/", must(unix.IoctlGetUint32(fd, unix.TIOCGPTN))), os.O_RDWR|unix.O_NOCTTY, 0))
	cmd := exec.Command("bash", "-c", strings.ReplaceAll(script, "holdfast", `"$`+programVariable+`"`))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	return f.launch(cmd, os.NewFile(uintptr(fd), "ptmx"), terminal)
}

func TestCommandReadsTheTerminal(t *testing.T) {
	f := start(t, 1)
	const lock = `holdfast lock l -- sh -c 'echo ready; read a; echo "got $a"; read a; echo "got $a"'`
	for _, script := range []string{lock, "set -m; " + lock, "set -m; " + lock + " | cat"} {
		p := f.atTerminal(script + `; read a; echo "shell got $a"`)
		p.prints("ready")
		p.send("1\n")
		p.prints("got 1")
		p.send("\x1a") // Ctrl-Z
		p.prints(`\^Z`)
		p.send("2\n3\n")
		p.prints(`(?s)\ngot 2.*shell got 3`)
		p.exits(0)
	}
}

func TestCtrlCEndsTheCallingScript(t *testing.T) {
	f := start(t, 1)
	p := f.atTerminal(`holdfast lock l -- sh -c 'echo ready; while :; do :; done'; exit 3`)
	p.prints("ready")
	p.send("\x03")
	p.exits(-1)
	f.run("lock l --no-wait", "true").exits(0)
}
