package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
)

// wrapper is this process as the parent of the user's command. It passes signals on, and ends as the command did.
type wrapper struct {
	command *exec.Cmd       // nil: continue until a signal arrives
	log     *logpipe.Writer // standard error, which must not block the supervision of the command
	signals chan os.Signal

	stopSignal stopSignal // the command gets this signal in place of SIGTERM

	job      *platform.Job
	exitedAt time.Time // of the command; zero until then
	code     int       // the exit code, once the command has exited

	interrupted bool           // SIGINT was received
	ctrlC       bool           // SIGINT came from the terminal, so the command's exit code is irrelevant
	stopping    bool           // a signal has asked the job to end
	terminated  bool           // the job got the stop signal
	doubtful    syscall.Signal // the last SIGHUP or SIGQUIT, which many services survive
	quitEnd     time.Duration  // a reading of uptime, until which SIGQUIT counts as a stop; 0 without that signal
	reload      syscall.Signal // the last signal that only the command got
	relayed     bool           // the SIGINT that this process sent to its own group has yet to arrive
}

// findCommand fails if the program doesn't exist, so that a typing error changes nothing in the cluster.
func (w *wrapper) findCommand(words []string) error {
	if _, err := exec.LookPath(words[0]); err != nil {
		return cli.StartError(err)
	}
	w.command = exec.Command(words[0], words[1:]...)
	return nil
}

// catchSignals defers the end of this process until endIfInterrupted, also for the further signals.
func (w *wrapper) catchSignals(further ...os.Signal) {
	w.signals = make(chan os.Signal, 8)
	signal.Notify(w.signals, append(cli.EndSignals(), further...)...)
}

// abandon returns the result for a signal that arrives before the command has started.
func (w *wrapper) abandon(s os.Signal) error {
	w.interrupted = s == os.Interrupt
	return cli.ExitSilently(exitSignal + int(s.(syscall.Signal)))
}

// startJob starts the command. The caller closes w.job.
func (w *wrapper) startJob() (err error) {
	w.exitedAt, w.terminated, w.doubtful, w.reload = time.Time{}, false, 0, 0 // of an earlier job
	signal.Notify(w.signals, append(cli.EndSignals(), platform.JobSignals...)...)
	passActivation(w.command)
	w.job, err = platform.StartJob(w.command)
	if err != nil {
		return cli.StartError(err)
	}
	return nil
}

func (w *wrapper) commandExited(code int) {
	w.code = code
	w.exitedAt = time.Now()
	if w.doubtful != 0 && code == exitSignal+int(w.doubtful) {
		w.stopping = true
	}
	if w.reload != 0 && code == exitSignal+int(w.reload) { // the command was no server, and leaves its children behind
		w.job.Signal(w.reload)
	}
	// The calling script gets Ctrl-C only now, because its end would take the terminal from a command that continues,
	// as an interactive program does. If this process was interrupted, the job's signal came from here.
	fromHere := w.interrupted || w.terminated && w.stopSignal.get() == syscall.SIGINT
	if w.job.Interrupted() && !fromHere {
		w.interrupted = true
		w.ctrlC = true
		w.stopping = true
		w.relayed = true
		platform.InterruptCallers()
	}
}

// forward passes a signal on to the job.
func (w *wrapper) forward(received syscall.Signal) {
	if received == syscall.SIGINT && w.relayed { // the job got this signal from the terminal
		w.relayed = false
		return
	}
	exited := !w.exitedAt.IsZero()
	ending := w.isStop(received)
	if !ending && (received == syscall.SIGHUP || received == syscall.SIGQUIT) {
		w.doubtful = received
		ending = exited
	}
	if received == syscall.SIGQUIT {
		w.quitEnd = uptime() + drainWait
	}
	if ending && exited && !w.stopping { // the signal cuts short the work of the remaining processes
		w.code = cmp.Or(w.code, exitSignal+int(received))
	}
	draining := ending && w.terminated && !w.stopping // for a restart; many servers abort at a second signal
	w.stopping = w.stopping || ending
	if received == syscall.SIGINT {
		w.interrupted = true
		w.ctrlC = w.ctrlC || w.job.CallersHaveTerminal()
		if exited { // a shell starts its background processes with SIGINT ignored
			received = syscall.SIGTERM
		}
	}
	if !draining {
		w.signalJob(received)
	}
}

// isStop reports whether a signal certainly asks the command to end.
func (w *wrapper) isStop(s os.Signal) bool {
	return s == syscall.SIGTERM || s == syscall.SIGINT || s == w.stopSignal.get()
}

// mayBeQuitting reports whether the command got SIGQUIT recently. nginx and PHP-FPM drain and exit at that signal, but a
// JVM prints its threads and continues. Only time tells the two apart.
func (w *wrapper) mayBeQuitting() bool { return uptime() < w.quitEnd }

// signalJob sends a signal to the job's group, or to the command alone if the signal would kill a server's workers.
func (w *wrapper) signalJob(s syscall.Signal) {
	if s == syscall.SIGTERM || s == w.stopSignal.get() {
		s = w.stopSignal.get()
		w.terminated = true
	}
	if w.exitedAt.IsZero() && w.job.Reload(s) {
		w.reload = s
	} else {
		w.job.Signal(s)
	}
}

// endIfInterrupted flushes the log, and ends this process by SIGINT after Ctrl-C, as flock(1) does. After any other
// exit, bash continues the calling script.
func (w *wrapper) endIfInterrupted(result error) {
	signal.Stop(w.signals)
	for len(w.signals) > 0 { // signals that arrived during the release
		if <-w.signals == os.Interrupt && !w.interrupted && w.command != nil {
			w.ctrlC = true
		}
	}
	end := w.ctrlC || w.interrupted && cli.ExitCode(result) == exitSignal+int(syscall.SIGINT)
	end = end && platform.Interruptible
	if end && result != nil && !errors.Is(result, cli.ErrSilent) {
		w.logf("%v", result)
	}
	w.log.Flush()
	if end {
		platform.ExitInterrupted()
	}
}

// monitor calls lose once task has found that the key or the lease is gone. Any other refusal, as after a change of the
// password, doesn't end the lease, so the task is repeated.
func (w *wrapper) monitor(ctx context.Context, action string, lose context.CancelCauseFunc, task func() error) {
	for pause := time.Duration(0); ctxtime.Sleep(ctx, pause); pause = pollEvery {
		switch err := task(); {
		case err == nil, errors.Is(err, rpctypes.ErrLeaseNotFound):
			lose(errKeyGone)
		case pause == 0 && ctx.Err() == nil:
			w.logf("can't %s, and will keep trying: %v", action, err)
		}
	}
}

func (w *wrapper) logf(format string, args ...any) {
	fmt.Fprintf(w.log, "holdfast: "+format+"\n", args...)
}
