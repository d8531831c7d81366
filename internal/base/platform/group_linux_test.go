package platform

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// TestRepeatedContinueKeepsUsersStops: a stopped subshell stands for a fork that has missed the first SIGCONT.
func TestRepeatedContinueKeepsUsersStops(t *testing.T) {
	cmd := exec.Command("/bin/sh", "-c", `exec 3<&0; (read line <&3; :) & fork=$!; sleep 1000 & echo $fork $!; wait`)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	_, _ = cmd.StdinPipe() // stays open; the pipes fail only if Start does
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	j := &Job{group: cmd.Process.Pid}
	defer cmd.Wait()
	defer j.Signal(syscall.SIGKILL)
	var fork, program int
	if _, err := fmt.Fscan(out, &fork, &program); err != nil {
		t.Fatal(err)
	}
	stopped := func(id int) bool { return strings.Contains(procFile(id, "status"), "T (stopped)") }
	poll.Until(t, "the program's exec", func() bool { return strings.HasPrefix(procFile(program, "cmdline"), "sleep") })
	j.Signal(syscall.SIGSTOP)
	poll.Until(t, "the group's stop", func() bool { return stopped(j.group) && stopped(fork) && stopped(program) })

	j.continueForks()
	if !stopped(j.group) || !stopped(fork) || !stopped(program) {
		t.Fatal("a process of a stopped command was continued")
	}
	_ = syscall.Kill(j.group, syscall.SIGCONT)
	j.continueForks()
	if stopped(fork) || !stopped(program) {
		t.Errorf("the fork is stopped: %v, want false; the program is stopped: %v, want true", stopped(fork), stopped(program))
	}
}
