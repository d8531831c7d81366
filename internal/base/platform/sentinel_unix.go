//go:build unix

package platform

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// The scripts of sentinels.
const (
	awaitCtrlC      = "trap '' HUP QUIT TERM USR1 USR2; read holdfast_awaits_ctrl_c"
	awaitStopSignal = "trap '' USR1 USR2; trap 'exit 131' QUIT; read holdfast_awaits_a_signal"
	// Each line of the input names the group, and an empty line dismisses the guard.
	// $1 is the mark. The search is repeated, because a process can fork before its signal arrives.
	killAbandoned = `trap '' HUP INT QUIT TERM; group=0
while read holdfast_guards; do group=$holdfast_guards; [ "$group" ] || exit; done
[ "$group" = 0 ] || kill -s KILL -- "-$group"
for round in 1 2 3 4 5 6 7 8 9 10; do
	[ "$1" ] && files=$(grep -lsF "$1" /proc/[0-9]*/environ /proc/[0-9]*/limits; :) && [ "$files" ] || exit
	for file in $files; do id=${file#/proc/}; kill -s KILL -- "-${id%/*}" "${id%/*}"; done
done`
)

// sentinel is an idle shell, whose death reveals a signal for its process group, such as Ctrl-C, to its parent. A
// command's exit code can't reveal Ctrl-C: a command may catch the signal, or exit with 130 for another reason.
type sentinel struct {
	pid   int
	input *os.File // the sentinel exits when this pipe is closed
}

// startSentinel returns nil if the process can't start, as in a container without a shell. Group 0 is a new group.
func startSentinel(group int, script string, args ...string) *sentinel {
	r, w, err := os.Pipe()
	if err != nil {
		return nil
	}
	defer r.Close()
	pid, err := syscall.ForkExec("/bin/sh", append([]string{"sh", "-c", script, "sh"}, args...),
		&syscall.ProcAttr{Files: []uintptr{r.Fd()}, Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: group}})
	if err != nil {
		w.Close()
		return nil
	}
	return &sentinel{pid, w}
}

// isSentinel also recognizes the sentinel of an outer lock, elect or watch.
func isSentinel(p process) bool {
	return strings.Contains(procFile(p.id, "cmdline"), "; read holdfast_awaits_")
}

// stop ends and reaps the sentinel. Unlike a signal, the end of its input can't overtake a pending SIGINT.
func (s *sentinel) stop() (state syscall.WaitStatus) {
	if s == nil {
		return 0
	}
	s.input.Close()
	for {
		_ = syscall.Kill(s.pid, syscall.SIGCONT)
		if _, err := syscall.Wait4(s.pid, &state, syscall.WUNTRACED, nil); !errors.Is(err, syscall.EINTR) && (err != nil || !state.Stopped()) {
			return state
		}
	}
}

// guard kills a command's process group if this process dies. A supervisor's SIGKILL for this process's group can't be
// passed on, and would leave the command's children running. A nil guard does nothing.
type guard sentinel

// startGuard takes "" or a mark. On Linux, the guard also kills the processes with that mark, and the groups that they lead.
func startGuard(mark string) *guard { return (*guard)(startSentinel(0, killAbandoned, mark)) }

// markDescendants adds a unique number of 19 digits to a command's environment, and returns the number. This mark identifies
// the command's descendants after their parents have exited.
func markDescendants(cmd *exec.Cmd) uint64 {
	mark := 1<<62 + rand.Uint64N(1<<62)
	cmd.Env = append(cmd.Environ(), fmt.Sprintf("_HOLDFAST_RUN_%d=1", mark))
	return mark
}

// cover names the group to kill, or 0 for none.
func (g *guard) cover(group int) {
	if g != nil {
		fmt.Fprintln(g.input, group)
	}
}

// dismiss ends the guard, and leaves the group alone.
func (g *guard) dismiss() {
	if g != nil {
		fmt.Fprintln(g.input)
		(*sentinel)(g).stop()
	}
}
