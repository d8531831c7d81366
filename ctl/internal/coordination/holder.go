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

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

// holder is one run of lock, or of elect as a candidate.
type holder struct {
	conn.ClientFlags
	ttl         cli.TTL
	noWait      bool
	election    bool
	name, value string
	command     *exec.Cmd // nil: hold until a signal arrives

	out         *cli.Printer
	log         *logpipe.Writer // standard error, which must not block the supervision of the command
	signals     chan os.Signal
	interrupted bool // SIGINT was received
	lease       *lease
	key         string
	token       int64 // the fencing token
}

func (h *holder) bind(cmd *cobra.Command) {
	h.Bind(cmd)
	h.ttl = 10
	cmd.Flags().Var(&h.ttl, "ttl", "TTL of the lease, and so the delay after a holder crashes: 30, 30s or 5m")
	cmd.Flags().BoolVar(&h.noWait, "no-wait", false, "exit with code 75 instead of waiting for another holder")
}

func (h *holder) run(cmd *cobra.Command, command []string) (err error) {
	if h.out, err = cli.NewPrinter(cmd.OutOrStdout(), h.Output); err != nil {
		return err
	}
	if len(command) > 0 {
		if _, err := exec.LookPath(command[0]); err != nil {
			return startError(err)
		}
		h.command = exec.Command(command[0], command[1:]...)
	}
	c, err := newCluster(cmd.Context(), &h.Flags)
	if err != nil {
		return err
	}
	defer c.close()
	if h.lease, err = grant(cmd.Context(), c, h.ttl); err != nil {
		return h.ExplainRefusal(err)
	}
	h.log, h.signals = logpipe.New(cmd.ErrOrStderr(), nil), make(chan os.Signal, 8)
	signal.Notify(h.signals, cli.EndSignals()...)
	err = h.hold(cmd.Context(), c)
	if err := h.lease.revoke(c); err != nil {
		h.logf("can't revoke the lease, so the next holder waits until the lease expires: %v", err)
	}
	signal.Stop(h.signals)
	if h.log.Flush(); cli.ExitCode(err) == exitSignal+int(syscall.SIGINT) && h.interrupted {
		platform.ExitInterrupted()
	}
	return h.ExplainRefusal(err)
}

// hold waits for the turn and runs the command. When hold returns, no process of the command remains.
func (h *holder) hold(ctx context.Context, c *cluster) error {
	ctx, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	go h.monitor(ctx, "renew the lease", lose, func() error { return h.lease.keepAlive(ctx, c) })
	acquired := make(chan error, 1)
	go func() { acquired <- h.acquire(ctx, c, lose) }()
	select {
	case s := <-h.signals:
		h.interrupted = s == os.Interrupt
		return cli.ExitSilently(exitSignal + int(s.(syscall.Signal)))
	case err := <-acquired:
		if err = cmp.Or(context.Cause(ctx), err); errors.Is(err, errKeyGone) || errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return cli.ExitWith(exitLost, fmt.Errorf("lost the place in the queue of %s: %w; run the command again", keyspace.Text(h.name), errKeyGone))
		}
		if err != nil {
			return err
		}
	}
	if h.command != nil {
		return h.runCommand(ctx)
	}
	if err := printHolder(h.out, []byte(h.key), []byte(h.value), h.token, h.election); err != nil {
		return err
	}
	for h.lease.last.Load().until(terminateAt) > 0 {
		select {
		case <-h.signals:
			return nil
		case <-ctx.Done():
			return h.lost(context.Cause(ctx))
		case <-time.After(h.lease.last.Load().until(terminateAt)):
		}
	}
	return h.lost(errNoRenewal)
}

// acquire returns when this process is first in the queue and its lease is fresh. It calls lose if the key disappears,
// also later.
func (h *holder) acquire(ctx context.Context, c *cluster, lose context.CancelCauseFunc) error {
	p, err := enqueue(ctx, c, h.name, h.value, h.lease.id)
	if err != nil {
		return err
	}
	h.key = p.key
	go h.monitor(ctx, "check the key", lose, func() error { return c.awaitDeletion(ctx, p.key, p.created) })
	if h.token, err = p.awaitTurn(ctx, h.blocked); err != nil {
		return err
	}
	if h.election {
		h.token = p.created // as in the Election service
	}
	for h.lease.last.Load().until(startBefore) <= 0 {
		select {
		case <-h.lease.renewed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// unleasedAdvice follows the name of an ordinary key that is in the queue of a lock or an election.
const unleasedAdvice = ", which has no lease and never expires: choose a name without other keys below it"

func (h *holder) blocked(ahead *mvccpb.KeyValue) error {
	key := keyspace.Text(string(ahead.Key))
	if ahead.Lease == 0 {
		key += unleasedAdvice
	}
	if h.noWait {
		return cli.ExitWith(exitBusy, fmt.Errorf("%s is taken: not waiting behind %s", keyspace.Text(h.name), key))
	}
	h.logf("waiting behind %s", key)
	return nil
}

// monitor calls lose once task has found that the key or the lease is gone. Any other refusal, as after a change of the
// password, doesn't end the lease, so the task is repeated.
func (h *holder) monitor(ctx context.Context, action string, lose context.CancelCauseFunc, task func() error) {
	for pause := time.Duration(0); sleep(ctx, pause); pause = pollEvery {
		switch err := task(); {
		case err == nil, errors.Is(err, rpctypes.ErrLeaseNotFound):
			lose(errKeyGone)
		case pause == 0 && ctx.Err() == nil:
			h.logf("can't %s, and will keep trying: %v", action, err)
		}
	}
}

var errNoRenewal = errors.New("no renewal of the lease was acknowledged in time; check the cluster with holdfast status, or raise --ttl")

func (h *holder) lost(cause error) error {
	return cli.ExitWith(exitLost, fmt.Errorf("lost %s: %w", keyspace.Text(h.name), cause))
}

func (h *holder) logf(format string, args ...any) {
	fmt.Fprintf(h.log, "holdfast: "+format+"\n", args...)
}

// printHolder prints the key and, for an election, the value on a second line, as etcdctl does.
func printHolder(out *cli.Printer, key, value []byte, token int64, election bool) error {
	text := keyspace.Text(string(key))
	if election {
		text += "\n" + keyspace.Text(string(value))
	}
	return out.Print(struct {
		cli.JSONKey
		cli.JSONValue
		Revision int64 `json:"revision"`
	}{cli.KeyOf(key), cli.ValueOf(value), token}, "%s\n", text)
}
