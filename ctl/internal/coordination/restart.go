package coordination

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// settleTime is the pause before a read of the settings, so that a burst of changes causes one restart.
const settleTime = 100 * time.Millisecond

// Settings are the result of one read of a command's keys.
type Settings interface {
	// Command returns the command with these settings in its environment, or the reason why they are refused.
	Command() (*exec.Cmd, error)
	// Try returns the reason why the system would refuse a result of Command, without starting that command.
	Try(context.Context, *exec.Cmd) error
}

// Restarter is the supervisor of env --restart. It replaces a command whenever the command's environment changes.
type Restarter struct {
	Enabled   bool
	killAfter duration
	splay     duration

	wrapper
	latest  atomic.Pointer[exec.Cmd] // from the last settings that were accepted; never started itself
	refusal atomic.Pointer[error]    // of the login, while that refusal is final
	changed chan struct{}            // signaled after an update of latest or refusal
	link    *os.File                 // to an enclosing register, or nil
	unacked int                      // the number of serviceStops that register has yet to echo
}

// Bind adds the flags to cmd.
func (r *Restarter) Bind(cmd *cobra.Command) {
	r.killAfter.Duration = 30 * time.Second
	cmd.Flags().BoolVar(&r.Enabled, "restart", false, "stop and restart COMMAND when its variables change")
	cmd.Flags().Var(&r.killAfter, "kill-after", "with --restart: time until SIGKILL in a restart, or for processes that outlast COMMAND in a stop; 0 for no limit")
	cmd.Flags().Var(&r.stopSignal, "stop-signal", "with --restart: the signal that stops COMMAND gracefully, in a restart and in place of SIGTERM; QUIT for nginx")
	cmd.Flags().Var(&r.splay, "splay", "with --restart: wait a random time of up to this duration before a restart, so that instances don't restart together")
}

// CheckFlags refuses flags that would have no effect.
func (r *Restarter) CheckFlags() error {
	switch {
	case r.Enabled:
	case r.killAfter.given:
		return errors.New("--kill-after limits a restart: add --restart, or omit --kill-after")
	case r.splay.given:
		return errors.New("--splay delays a restart: add --restart, or omit --splay")
	case r.stopSignal.name != "":
		return errors.New("--stop-signal has no effect once COMMAND has replaced env: add --restart, or omit --stop-signal")
	}
	return nil
}

// Run supervises the command until the command exits by itself, after a signal or after a refused login. read returns the
// settings in scopes at one revision, and may be called concurrently.
//
// An error before the first start is final, because the flags may be wrong.
func (r *Restarter) Run(cmd *cobra.Command, flags *conn.Flags, scopes changeset.Selection, read func(context.Context, changeset.Store) (Settings, error)) (err error) {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	r.link = platform.ParentLink()
	r.log = logpipe.New(cmd.ErrOrStderr(), nil)
	defer func() { r.endIfInterrupted(err) }()
	c, err := newCluster(ctx, flags, r.log)
	if err != nil {
		return err
	}
	defer c.close()
	load := func(ctx context.Context, client *clientv3.Client) (Settings, error) {
		return read(ctx, changeset.Store{Client: client, Timeout: flags.Timeout})
	}
	settings, err := sendFirst(ctx, c, load)
	if err != nil {
		return flags.ExplainRefusal(err)
	}
	first, err := settings.Command()
	if err != nil {
		return err
	}
	if err := settings.Try(ctx, first); err != nil {
		return err
	}
	r.latest.Store(first)
	r.changed = make(chan struct{}, 1)
	r.catchSignals(syscall.SIGQUIT)
	go r.follow(ctx, c, scopes, load)
	for again := true; again; {
		if again, err = r.runLatest(); err != nil {
			return flags.ExplainRefusal(err)
		}
	}
	return cli.ExitSilently(r.code)
}

// follow keeps r.latest current, until ctx ends. Events only prompt a read, so the settings of several scopes always have
// one revision, and an outage, a compaction or a restore can't hide a change.
func (r *Restarter) follow(ctx context.Context, c *cluster, scopes changeset.Selection, load request[Settings]) {
	var reported string
	var login lockout
	_ = c.await(ctx, scopes, func() (bool, error) {
		ctxtime.Sleep(ctx, settleTime)
		var next *exec.Cmd
		settings, err := send(ctx, c, load)
		if login.isFinal(c, err) {
			r.refusal.Store(new(err))
			notify(r.changed)
		} else {
			r.refusal.Store(nil)
		}
		if err == nil {
			next, err = settings.Command()
		}
		if err == nil && !slices.Equal(next.Env, r.latest.Load().Env) {
			err = settings.Try(ctx, next)
		}
		switch {
		case err == nil:
			reported = ""
			r.latest.Store(next)
			notify(r.changed)
		case ctx.Err() == nil && err.Error() != reported:
			reported = err.Error()
			r.logf("the command keeps its variables: %v", c.flags.ExplainRefusal(err))
		}
		return false, nil
	})
}

// runLatest runs one instance of the command. If again is true, no process of that instance remains.
func (r *Restarter) runLatest() (again bool, err error) {
	current := r.latest.Load()
	r.command = &exec.Cmd{Path: current.Path, Args: current.Args, Env: slices.Clone(current.Env)}
	if err := r.startJob(); err != nil {
		return false, err
	}
	defer r.job.Close()
	_, _ = r.link.Write([]byte{serviceStarted})
	var due <-chan time.Time // the end of the wait of --splay
	for r.exitedAt.IsZero() || r.relayed {
		select {
		case received := <-r.signals:
			r.pass(received.(syscall.Signal))
		case code := <-r.job.Exited:
			r.commandExited(code)
		case <-r.job.CtrlC:
			r.announceStop()
		case <-r.changed:
			if due == nil && r.isOutdated(current) {
				due = time.After(r.drawDelay())
			}
		case <-due:
			due = nil
			if r.isOutdated(current) { // the change may have been undone
				return r.stopOutdated(current)
			}
		}
	}
	if r.stopping { // a shell exits before its service has drained
		r.awaitJob()
	}
	return false, nil
}

// pass forwards a signal. At a stop, it also tells an enclosing register, which can't know what --stop-signal means.
func (r *Restarter) pass(received syscall.Signal) {
	stops := r.isStop(received) && !r.stopping
	r.forward(received)
	if stops {
		r.announceStop()
	}
}

// isOutdated reports whether the running instance must be stopped. An instance that may be draining is left alone;
// follow signals r.changed again at its next read.
func (r *Restarter) isOutdated(current *exec.Cmd) bool {
	if r.stopping || r.mayBeQuitting() {
		return false
	}
	return r.refusal.Load() != nil || !slices.Equal(current.Env, r.latest.Load().Env)
}

// drawDelay returns this instance's wait before a restart.
func (r *Restarter) drawDelay() time.Duration {
	if r.splay.Duration == 0 {
		return 0
	}
	delay := rand.N(r.splay.Duration).Truncate(time.Millisecond)
	r.logf("waiting %v before the command is stopped (--splay)", delay)
	return delay
}

// stopOutdated ends the running instance, and has the results of runLatest.
func (r *Restarter) stopOutdated(current *exec.Cmd) (again bool, err error) {
	if refusal := r.refusal.Load(); refusal != nil {
		err = *refusal
		r.logLockout()
	} else {
		r.logf("restarting the command after a change of %s", changedVariables(current.Env, r.latest.Load().Env))
	}
	r.announceStop()
	r.signalJob(syscall.SIGTERM)
	r.awaitJob()
	return err == nil && !r.stopping, err
}

// awaitJob returns when all processes of a signaled command have exited, including its daemons.
func (r *Restarter) awaitJob() {
	due := r.stopSignal.get()
	var deadline <-chan time.Time
	if r.killAfter.Duration > 0 {
		deadline = time.After(r.killAfter.Duration)
	}
	for r.exitedAt.IsZero() || r.relayed || r.job.Running() || r.job.SignalStrays(due, true) {
		select {
		case <-deadline:
			r.logf("the command still runs after %v (--kill-after): killing the command", r.killAfter.Duration)
			due = syscall.SIGKILL
			r.job.Signal(due)
			r.job.SignalStrays(due, true)
		case received := <-r.signals:
			if r.isStop(received) { // the next instance needs no signal to reload
				r.forward(received.(syscall.Signal))
			}
			r.stopping = r.stopping || received == syscall.SIGQUIT
		case code := <-r.job.Exited:
			r.commandExited(code)
		case <-time.After(leftoverPollMax):
		}
	}
}

// announceStop lets an enclosing register delete its key. Without such a register, each call on the link fails at once.
func (r *Restarter) announceStop() {
	_ = r.link.SetDeadline(time.Now().Add(2 * withdrawWait))
	defer r.link.SetDeadline(time.Time{})
	if _, err := r.link.Write([]byte{serviceStops}); err == nil {
		n, _ := io.ReadFull(r.link, make([]byte, r.unacked+1))
		r.unacked += 1 - n
	}
}

// changedVariables lists the names that differ between two environments. It omits the values, which may be secrets.
func changedVariables(old, current []string) string {
	balance := map[string]int{}
	for _, variable := range old {
		balance[variable]--
	}
	for _, variable := range current {
		balance[variable]++
	}
	var names []string
	for variable, n := range balance {
		if n != 0 {
			name, _, _ := strings.Cut(variable, "=")
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}
