package platform

import (
	"os/exec"
	"syscall"
	"testing"
)

// The ID of a job's group is free once the group is empty, although the job may still wait for its strays.
func TestJobLeavesNextOwnerOfGroupIDAlone(t *testing.T) {
	command, stranger := exec.Command("true"), exec.Command("sleep", "3600")
	stranger.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := command.Run(); err != nil {
		t.Fatal(err)
	}
	if err := stranger.Start(); err != nil {
		t.Fatal(err)
	}
	j := &Job{group: command.Process.Pid, guard: startGuard("")}
	j.guard.cover(stranger.Process.Pid)
	if j.Running() {
		t.Error("an empty group counts as running")
	}
	j.group = stranger.Process.Pid // stands for the reuse of the ID
	if j.Running() {
		t.Error("the stranger counts as a part of the job")
	}
	j.Signal(syscall.SIGKILL)
	(*sentinel)(j.guard).stop() // as at the death of this process
	_ = stranger.Process.Signal(syscall.SIGTERM)
	if err := stranger.Wait(); err == nil || err.Error() != "signal: terminated" {
		t.Errorf("the stranger ended with %v; want only the test's SIGTERM", err)
	}
}
