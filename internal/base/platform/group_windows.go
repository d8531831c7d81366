package platform

import (
	"context"
	"os/exec"
	"time"

	"golang.org/x/sys/windows"
)

// RunGroup runs cmd, and returns when cmd exits; its descendants continue. If ctx ends first, cmd and its descendants
// are terminated at once, because Windows has no SIGTERM. Ctrl-C also reaches this process, so interrupted is false.
func RunGroup(ctx context.Context, cmd *exec.Cmd, _ time.Duration) (interrupted bool, err error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return false, err
	}
	defer windows.CloseHandle(job)
	if err := cmd.Start(); err != nil {
		return false, err
	}
	_ = cmd.Process.WithHandle(func(h uintptr) { _ = windows.AssignProcessToJobObject(job, windows.Handle(h)) })
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	err = cmd.Wait()
	if ctx.Err() != nil {
		_ = windows.TerminateJobObject(job, 1)
	}
	return false, err
}

// RunAside is RunGroup, because no Job waits for other children on Windows.
func RunAside(ctx context.Context, cmd *exec.Cmd) error {
	_, err := RunGroup(ctx, cmd, 0)
	return err
}
