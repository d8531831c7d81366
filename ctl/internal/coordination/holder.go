package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// holder is one run of lock, or of elect as a candidate.
type holder struct {
	conn.ClientFlags
	wrapper
	ttl                      cli.TTL
	wait, killAfter, holdFor duration
	noWait, timeoutGiven     bool
	conflictCode             int // the exit code if another process holds the lock
	election                 bool
	name, value              string

	started time.Time
	out     *cli.Printer
	cluster *cluster
	lease   *lease
	place   *place
	token   int64 // the fencing token

	holdLease  atomic.Pointer[lease] // of the key of --hold-for
	holdEnd    time.Duration         // a reading of uptime; 0 until the command has started
	waitLogged bool
}

func (h *holder) bind(cmd *cobra.Command) {
	h.Bind(cmd)
	h.ttl = 10
	cmd.Flags().Var(&h.ttl, "ttl", "TTL of the lease, and so the delay after a holder crashes: 30, 30s or 5m")
	cmd.Flags().BoolVar(&h.noWait, "no-wait", false, "exit with code 75 instead of waiting for another holder")
	cmd.Flags().Var(&h.wait, "wait", "exit with code 75 after waiting this long for another holder: 30, 30s or 5m")
	cmd.Flags().IntVarP(&h.conflictCode, "conflict-exit-code", "E", exitBusy, "exit with this `CODE` instead of 75; with 0, also print no error, as for cron")
	h.killAfter.Duration = time.Minute
	cmd.Flags().Var(&h.killAfter, "kill-after", "time for COMMAND's remaining processes to finish after COMMAND has exited; 0 for no limit")
}

// checkFlags refuses flags that contradict each other.
func (h *holder) checkFlags(hasCommand bool) error {
	switch {
	case h.conflictCode < 0 || h.conflictCode > 255:
		return fmt.Errorf("--conflict-exit-code is %d, which is no exit code: pass 0 to 255", h.conflictCode)
	case h.conflictCode != exitBusy && !h.noWait && !h.wait.given:
		return errors.New("--conflict-exit-code has no effect on a wait without a limit: add --no-wait or --wait")
	case h.noWait && h.wait.given:
		return errors.New("--wait contradicts --no-wait: pass only one of them")
	case h.holdFor.given && !h.noWait:
		return errors.New("--hold-for requires --no-wait, because a waiter would repeat the job afterwards: add --no-wait")
	case h.holdFor.given && !hasCommand:
		return errors.New(`--hold-for requires a command: pass the command after "--"`)
	}
	return nil
}

func (h *holder) owner() changeset.LockOwner {
	host, _ := os.Hostname() // an unknown name doesn't prevent locking
	return changeset.LockOwner{Host: host, PID: os.Getpid(), Started: h.started.UTC().Truncate(time.Second)}
}

func (h *holder) run(cmd *cobra.Command, command []string) (err error) {
	h.timeoutGiven = cmd.Flags().Changed("timeout")
	if h.out, err = cli.NewPrinter(cmd.OutOrStdout(), h.Output); err != nil {
		return err
	}
	if len(command) > 0 {
		h.ReserveInput()
		if err := h.findCommand(command); err != nil {
			return err
		}
	}
	h.log = logpipe.New(cmd.ErrOrStderr(), nil)
	c, err := newCluster(cmd.Context(), &h.Flags, h.log)
	if err != nil {
		return err
	}
	defer c.close()
	h.cluster = c
	h.started = time.Now() // after the password prompt, which doesn't count toward --wait
	if h.lease, err = sendFirst(cmd.Context(), c, grant(h.ttl)); err != nil {
		return h.ExplainRefusal(err)
	}
	h.catchSignals()
	err = h.hold(cmd.Context(), c)
	if err := h.release(); err != nil {
		h.logf("can't revoke the lease, so the next holder waits until the lease expires: %v", err)
	}
	h.endIfInterrupted(err)
	switch cli.ExitCode(err) {
	case 0: // a conflict, with --conflict-exit-code 0
		return nil
	case exitLost: // ExplainRefusal would replace the code
		return err
	}
	return h.ExplainRefusal(err)
}

// hold waits for the turn and runs the command. When hold returns, no process of the command remains.
func (h *holder) hold(ctx context.Context, c *cluster) error {
	ctx, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	go h.monitor(ctx, "renew the lease", lose, func() error { return h.lease.keepAlive(ctx, c) })
	acquired := make(chan error, 1)
	go func() { acquired <- h.NameTimeout(h.acquire(ctx, c, lose)) }()
	select {
	case s := <-h.signals:
		return h.abandon(s)
	case err := <-acquired:
		if err = cmp.Or(context.Cause(ctx), err); errors.Is(err, errKeyGone) || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return cli.ExitWith(exitLost, fmt.Errorf("lost the place in the queue of %s: %w; run the command again", changeset.Text(h.name), errKeyGone))
		}
		if err != nil {
			return err
		}
	}
	if h.command != nil {
		return h.runCommand(ctx)
	}
	if err := printHolder(h.out, []byte(h.place.key), []byte(h.value), h.token, h.election); err != nil {
		return err
	}
	for h.lease.last.Load().until(terminateAt) > 0 {
		select {
		case <-h.signals:
			return nil
		case <-ctx.Done():
			return h.lost(context.Cause(ctx))
		case <-recheck(h.lease.last.Load().until(terminateAt)):
		}
	}
	return h.lost(h.whyNoRenewal())
}

// acquire returns when this process is first in the queue and its lease is fresh. It calls lose if the key disappears,
// also later.
func (h *holder) acquire(ctx context.Context, c *cluster, lose context.CancelCauseFunc) error {
	limited, cancel := h.limitAcquisition(ctx)
	defer cancel()
	p, err := h.join(limited)
	if err != nil {
		return err
	}
	h.place = p
	go h.monitor(ctx, "check the key", lose, func() error { return c.awaitDeletion(ctx, p.key, p.created) })
	if h.token, err = h.awaitTurn(limited); err != nil {
		return err
	}
	if h.election && !isLockValue([]byte(h.value)) { // a candidate without a value looks like a lock to others
		if h.token, err = h.leaderToken(limited, h.token); err != nil {
			return err
		}
	}
	for h.lease.last.Load().until(startBefore) <= 0 {
		select {
		case <-h.lease.renewed:
		case <-limited.Done():
			return limited.Err()
		}
	}
	return nil
}

// join creates this process's key.
func (h *holder) join(ctx context.Context) (*place, error) {
	switch {
	case h.election:
		return h.campaign(ctx)
	case h.holdFor.Duration > 0:
		return h.takeWithHold(ctx)
	}
	return enqueue(ctx, h.cluster, h.name, h.owner().Value(), h.lease.id)
}

// whyNoRenewal suggests a longer TTL unless an endpoint refuses the login, the TLS settings or the protocol, which no TTL outlasts.
func (h *holder) whyNoRenewal() error {
	if refusal := h.lease.refusal.Load(); refusal != nil {
		return fmt.Errorf("the lease could not be renewed: %w", h.ExplainRefusal(*refusal))
	}
	if outage := h.cluster.outage.Load(); outage != nil && errors.As(*outage, new(conn.AnswerError)) {
		return fmt.Errorf("the lease could not be renewed: %w", *outage)
	}
	return errors.New("no renewal of the lease was acknowledged in time; check the cluster with holdfast status, or raise --ttl")
}

func (h *holder) lost(cause error) error {
	return cli.ExitWith(exitLost, fmt.Errorf("lost %s: %w", changeset.Text(h.name), cause))
}

// printHolder prints the key and, for an election, the value on a second line, as etcdctl does.
func printHolder(out *cli.Printer, key, value []byte, token int64, election bool) error {
	text := changeset.Text(string(key))
	if election {
		text += "\n" + changeset.Text(string(value))
	}
	return out.Print(struct {
		cli.JSONKey
		cli.JSONValue
		Revision int64 `json:"revision"`
	}{cli.KeyOf(key), cli.ValueOf(value), token}, "%s\n", text)
}
