package coordination

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/testpty"
)

// atTerminal runs a shell script with a new controlling terminal.
func (f fixture) atTerminal(shell, script string) *process {
	keyboard, terminal, err := testpty.Open()
	must(0, err)
	cmd := exec.Command(shell, "-c", strings.ReplaceAll(script, "holdfast", `"$`+programVariable+`"`))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	return f.launch(cmd, keyboard, terminal)
}

func TestCommandReadsTheTerminal(t *testing.T) {
	f := start(t, 1)
	const lock = `holdfast lock l -- sh -c 'echo ready; read a; echo "got $a"; read a; echo "got $a"'`
	for _, script := range []string{lock, "set -m; " + lock, "set -m; " + lock + " | cat"} {
		p := f.atTerminal("bash", script+`; read a; echo "shell got $a"`)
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
	const busy = `echo ready; while :; do :; done`
	for _, c := range []struct{ name, shell, script, ready string }{
		{"terminal unused", "bash", `holdfast lock l -- sh -c '` + busy + `'`, "ready"},
		{"terminal read", "bash", `holdfast lock l -- sh -c 'read a; ` + busy + `'`, "ready"},
		{"signal caught", "bash", `holdfast lock l -- sh -c 'trap "exit 0" INT; ` + busy + `'`, "ready"},
		{"signal caught after a read", "bash", `holdfast lock l -- sh -c 'trap "exit 1" INT; read a; ` + busy + `'`, "ready"},
		{"sh calls", "sh", `holdfast elect l v -- sh -c 'read a; ` + busy + `'`, "ready"},
		{"register", "bash", `holdfast register k v -- sh -c 'trap "exit 1" INT; read a; ` + busy + `'`, "ready"},
		{"step under timeout", "bash", `holdfast lock l --kill-after 0 -- sh -c 'timeout 1h sh -c "echo ready; sleep 3600" & wait'`, "ready"},
		{"remaining process", "bash", `holdfast lock l --kill-after 0 -- sh -c 'read a; sleep 3600 &'`, "remaining processes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := fixture{f.Cluster, t, t.TempDir()}
			p := f.atTerminal(c.shell, c.script+"; touch next-step")
			p.send("yes\n")
			p.prints(c.ready)
			p.send("\x03")
			p.exits(-1)
			if _, err := os.Stat(filepath.Join(f.dir, "next-step")); err == nil {
				t.Error("the script ran its next step, want it to end at Ctrl-C")
			}
			f.run("lock l", "true").exits(0)
		})
	}
}

func TestHangupReachesTheWholeGroup(t *testing.T) {
	p := start(t, 1).atTerminal("sh", `exec holdfast lock l -- sh -c 'trap : HUP; sh -c "echo ready; exec sleep 3600"; exit 7'`)
	p.prints("ready")
	p.input.Close()
	p.exits(7)
}

func TestScriptContinuesWithoutCtrlC(t *testing.T) {
	f := start(t, 1)
	p := f.atTerminal("sh", `holdfast lock l -- sh -c 'read a; exit 130'; exit $(($? - 100))`)
	p.send("yes\n")
	p.exits(30)
	p = f.run("lock l", `trap "exit 5" INT; echo ready; while :; do :; done`)
	p.prints("ready")
	p.signal(syscall.SIGINT)
	p.exits(5)
}

func TestCommandThatSurvivesCtrlCKeepsTheTerminal(t *testing.T) {
	f := start(t, 1)
	p := f.atTerminal("sh", `holdfast lock l -- sh -c 'trap "go=1" INT; read a; echo ready; until [ "$go" ]; do :; done; echo caught; read a; echo "got $a"'; exit 3`)
	p.send("1\n")
	p.prints("ready")
	p.send("\x03")
	p.prints("caught")
	p.send("2\n")
	p.prints("got 2")
	p.exits(-1)
}
