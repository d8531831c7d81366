package platform

import (
	"os"
	"os/exec"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// ChildAttributes puts a child into a process group of its own, which keeps the console's Ctrl-C from it and lets
// Terminate address it.
func ChildAttributes(syscall.Signal) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
}

// ShellCommand returns the command that runs a line in the system's shell, which doesn't decode Go's quoting of arguments.
func ShellCommand(line string) *exec.Cmd {
	cmd := exec.Command("cmd")
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd /d /s /c "` + line + `"`}
	return cmd
}

// Adopt makes Windows kill a child when this process ends. If that fails, the child only outlives a killed parent.
func Adopt(p *os.Process) {
	if job, err := children(); err == nil {
		_ = p.WithHandle(func(h uintptr) { _ = windows.AssignProcessToJobObject(job, windows.Handle(h)) })
	}
}

// children is a job whose only handle stays open until this process ends.
var children = sync.OnceValues(func() (windows.Handle, error) {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return 0, err
	}
	jobLimits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE
	_, err = windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&jobLimits)), uint32(unsafe.Sizeof(jobLimits)))
	return job, err
})

// jobLimits is passed as a uintptr, so it must not be on a stack, which can move.
var jobLimits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION

// Terminate asks a child that was started with ChildAttributes to exit. Windows has no SIGTERM: the child receives
// Ctrl-Break, which Go delivers as os.Interrupt. Without a console to carry that event, the child is killed.
func Terminate(p *os.Process) error {
	var err error
	// The handle keeps the process ID from being used again meanwhile.
	if p.WithHandle(func(uintptr) { err = windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, uint32(p.Pid)) }) != nil {
		return os.ErrProcessDone
	}
	if err != nil {
		return p.Kill()
	}
	return nil
}

// The signals that pause and resume a process on other systems. Sending them fails with errors.ErrUnsupported.
const (
	SIGSTOP = syscall.Signal(19)
	SIGCONT = syscall.Signal(18)
)

// SignalGroup signals only the child itself. Windows supports SIGKILL, and SIGINT as Terminate sends it.
func SignalGroup(p *os.Process, s syscall.Signal) error {
	if s == syscall.SIGINT {
		return Terminate(p)
	}
	return p.Signal(s)
}
