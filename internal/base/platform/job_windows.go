package platform

import (
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Job is a command and its descendants, in a job object that Windows terminates if this process dies. The job shares
// this process's console, and so receives Ctrl-C directly.
type Job struct {
	Exited  <-chan int      // receives the command's exit code
	CtrlC   <-chan struct{} // nil, because this process gets Ctrl-C too
	handle  windows.Handle
	command *os.Process
}

// JobSignals are the signals to pass to a job, besides those that end a command gracefully.
var JobSignals []os.Signal

// StopSignals has only the default signal, because Windows can send none.
func StopSignals() map[string]syscall.Signal {
	return map[string]syscall.Signal{"TERM": syscall.SIGTERM}
}

// StartJob starts cmd with this process's standard streams. A process can run only one job at a time.
func StartJob(cmd *exec.Cmd) (*Job, error) {
	handle, err := children()
	if err != nil {
		return nil, err
	}
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	Adopt(cmd.Process)
	exited := make(chan int, 1)
	go func() {
		_ = cmd.Wait()
		exited <- cmd.ProcessState.ExitCode()
	}()
	return &Job{Exited: exited, handle: handle, command: cmd.Process}, nil
}

// Signal terminates all processes of the job for SIGKILL. Windows can't send other signals.
func (j *Job) Signal(s syscall.Signal) {
	if s == syscall.SIGKILL {
		_ = windows.TerminateJobObject(j.handle, 128+uint32(s))
		_ = j.command.Kill() // in case Adopt has failed
	}
}

// jobAccounting is a JOBOBJECT_BASIC_ACCOUNTING_INFORMATION. Like jobLimits, it must not be on a stack.
var jobAccounting struct {
	_               [4]int64
	_, _, active, _ uint32
}

// Running reports whether any process of the job remains.
func (j *Job) Running() bool {
	err := windows.QueryInformationJobObject(j.handle, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&jobAccounting)), uint32(unsafe.Sizeof(jobAccounting)), nil)
	return err == nil && jobAccounting.active > 0
}

// Processes returns nil on Windows.
func (*Job) Processes(bool) []string { return nil }

// SignalStrays returns false, because no process leaves the job object.
func (*Job) SignalStrays(syscall.Signal, bool) bool { return false }

// Reload returns false, because Windows has no such signals.
func (*Job) Reload(syscall.Signal) bool { return false }

// Interrupted returns false, because the job never has the console to itself.
func (*Job) Interrupted() bool { return false }

// CallersHaveTerminal returns false, because Ctrl-C needs no help to stop the callers.
func (*Job) CallersHaveTerminal() bool { return false }

// InterruptCallers does nothing, because the callers receive Ctrl-C from the console.
func InterruptCallers() {}

// Close has no terminal to take back on Windows.
func (*Job) Close() {}

// Interruptible is false, because no process ends by a signal on Windows.
const Interruptible = false

// ExitInterrupted returns.
func ExitInterrupted() {}
