package coordination

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const registerHelp = `Register a service for discovery: set KEY to VALUE with a lease, and run COMMAND. The key is
deleted when COMMAND exits. Without COMMAND, keep the key until Ctrl-C. If the key is deleted
or expires, as after an outage, the key is written again. register stops COMMAND only if the
login has been refused for ten seconds, so that a supervisor can pass a new password.

With --check, the key exists only while the check passes: not before the first success, and
not after --check-failures failures or timeouts in a row. Checks never overlap, and the output
of a failed check is logged. The key is also deleted before each restart by
"holdfast env --restart", if env is COMMAND, or a script starts env with exec.

At SIGTERM, SIGINT or SIGQUIT, register first deletes the key, waiting at most a second, and
then passes the signal on. A COMMAND that outlasts SIGQUIT by a minute, as a JVM does, is
registered again. COMMAND also gets SIGHUP, SIGUSR1, SIGUSR2 and SIGWINCH, but no other signal.
After SIGTERM and COMMAND's exit, register waits up to a minute for its process group.

COMMAND gets the standard streams, but no flag such as --user. A password in $HOLDFAST_USER or
$HOLDFAST_PASSWORD reaches COMMAND only if COMMAND is holdfast, and never reaches the check.

An instance replaces the leased key that it finds at its start, such as an older instance's
key. Later it replaces only an older instance's key, and so undoes no edit. A key without a
lease is never replaced. The user must be able to read and write KEY.

Exit codes: that of COMMAND, or 1 after a refused login. Before COMMAND starts: 1 the
registration was refused, 64 invalid command line, 69 the cluster is unavailable, 126 or 127
COMMAND can't start.`

// registration is one run of register.
type registration struct {
	conn.Flags
	wrapper
	key, value  string
	ttl         cli.TTL
	startAnyway bool
	cluster     *cluster
	listing     task       // offers or withdraws the key
	lockedOut   chan error // receives the refusal of a login, once that refusal is final

	// While listing runs, only that task uses these fields.
	check    check
	lockout  lockout
	found    clientv3.LeaseID // with a check: the key's lease at the start, until this process has written the key
	lease    *lease           // nil between the end of a lease and the next grant
	previous clientv3.LeaseID // has ended, but the cluster may not have deleted its key yet
	start    int64            // the store's revision at the start; 0 if unknown
	replaced clientv3.LeaseID // the key's lease before this process took the key
	state    string           // the last report
}

func newRegister() *cobra.Command {
	r := registration{ttl: 10, lockedOut: make(chan error, 1)}
	cmd := &cobra.Command{
		Use:   "register KEY VALUE [flags] [-- COMMAND [ARG...]]",
		Short: "Register a service: keep a leased key while a command runs",
		Long:  registerHelp,
		Example: `  holdfast register services/web/web1 10.0.0.1:80 -- ./server
  holdfast register services/web/web1 10.0.0.1:80 --check 'curl -fsS 10.0.0.1/health' -- ./server
  holdfast register services/web/web1 10.0.0.1:80 -- holdfast env /app/ --restart -- ./server
  holdfast register services/db/db1 10.0.0.2:5432 --ttl 30   # until Ctrl-C`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && args[0] == "" {
				return errors.New("KEY is empty: pass a key such as services/web/web1")
			}
			return cmp.Or(checkOperands(cmd, args, 2), r.check.checkFlags(cmd))
		},
		RunE: cli.Run(r.run),
	}
	r.Bind(cmd)
	r.check.bind(cmd)
	cmd.Flags().Var(&r.ttl, "ttl", "TTL of the lease, and so the time for which a crashed instance stays listed: 30, 30s or 5m")
	cmd.Flags().BoolVar(&r.startAnyway, "start-anyway", false, "if the cluster is unavailable or full at the start, run COMMAND and register later")
	return cmd
}

func (r *registration) run(cmd *cobra.Command, args []string) (err error) {
	r.key = args[0]
	r.value = args[1]
	if len(args) > 2 {
		r.ReserveInput()
		if err := r.findCommand(args[2:]); err != nil {
			return err
		}
		if !isThisProgram(r.command.Path) { // as in "register ... -- holdfast env ...", which withholds the password itself
			r.command.Env = conn.WithoutSecrets(os.Environ())
		}
	}
	if r.check.script != "" {
		if _, err := exec.LookPath(platform.ShellCommand("").Path); err != nil {
			return cli.ExitWith(cli.ExitNoCommand, fmt.Errorf("--check needs a shell: %w", err))
		}
	}
	r.log = logpipe.New(cmd.ErrOrStderr(), nil)
	r.cluster, err = newCluster(cmd.Context(), &r.Flags, r.log)
	if err != nil {
		return err
	}
	defer r.cluster.close()
	err = r.enter(cmd.Context())
	if err == nil {
		err = r.serve(cmd.Context())
	}
	if r.lease != nil {
		if err := r.lease.revoke(r.cluster); err != nil {
			r.logf("can't revoke the lease, so the key remains until the lease expires: %v", err)
		}
	}
	r.endIfInterrupted(err)
	return r.ExplainRefusal(err)
}

func isThisProgram(path string) bool {
	own, _ := os.Executable() // after an error, the files count as different
	self, _ := os.Stat(own)
	program, _ := os.Stat(path)
	return os.SameFile(self, program)
}

var (
	errTaken    = errors.New("another instance has the key")
	errUnleased = errors.New("the key exists without a lease, and a registration would delete its value: delete the key, or use another key")
)

// enter makes the first attempt to register. A failure is final, because the flags may be wrong.
func (r *registration) enter(ctx context.Context) error {
	resp, err := sendFirst(ctx, r.cluster, get(r.key))
	if err == nil {
		r.start = resp.Header.Revision
		r.lease, err = sendFirst(ctx, r.cluster, r.grant())
	}
	r.catchSignals(syscall.SIGQUIT)
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, r.Timeout)
		defer cancel()
		if r.check.script == "" {
			err = r.NameTimeout(r.claim(limited, true))
		} else if err = r.NameTimeout(r.rehearse(limited)); err == nil {
			return nil
		}
	}
	unavailable := err != nil && !r.cluster.refused(err) && !errors.Is(err, errUnleased)
	if err == nil || errors.Is(err, errTaken) || r.startAnyway && (unavailable || errors.Is(err, rpctypes.ErrNoSpace)) {
		r.report(err)
		return nil
	}
	return err
}

// rehearse meets the refusals of a first registration, but leaves the key to its owner until the check has passed.
func (r *registration) rehearse(ctx context.Context) error {
	current, err := r.read(ctx)
	if err != nil {
		return err
	}
	r.found = clientv3.LeaseID(current.GetLease())
	if current != nil && r.found == clientv3.NoLease {
		return errUnleased
	}
	_, err = send(ctx, r.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
		never := clientv3.Compare(clientv3.Version(r.key), "<", 0) // the put still needs its permission
		return client.Txn(ctx).If(never).Then(clientv3.OpPut(r.key, r.value)).Commit()
	})
	return err
}

// serve maintains the registration until the command has exited, or without a command until a signal arrives.
func (r *registration) serve(ctx context.Context) error {
	defer r.listing.stop()
	if r.command == nil {
		r.listing.replace(ctx, r.offer)
		select {
		case <-r.signals:
			return nil
		case err := <-r.lockedOut:
			return err
		}
	}
	if len(r.signals) > 0 {
		return r.abandon(<-r.signals)
	}
	link, far := platform.LinkChild(r.command) // any script may end with "exec holdfast env --restart"
	err := r.startJob()
	far.Close()
	if err != nil {
		return err
	}
	defer r.job.Close()
	r.listing.replace(ctx, r.offer)
	s := serviceSupervisor{registration: r, link: link}
	s.supervise(ctx)
	return cmp.Or(s.refusal, cli.ExitSilently(r.code))
}

// maintain replaces each lease that has ended, until ctx ends.
func (r *registration) maintain(ctx context.Context) {
	for ctx.Err() == nil {
		if r.lease != nil {
			r.keep(ctx)
			continue
		}
		var err error
		r.lease, err = send(ctx, r.cluster, r.grant())
		if err != nil && ctx.Err() == nil {
			r.reportAttempt(err)
			ctxtime.Sleep(ctx, pollEvery)
		}
	}
}

// keep renews the lease, and writes the key whenever the key is missing, until the lease or ctx ends.
func (r *registration) keep(ctx context.Context) {
	l := r.lease
	alive, lose := context.WithCancelCause(ctx)
	var renewals sync.WaitGroup
	renewals.Go(func() {
		r.monitor(alive, "renew the lease", lose, func() error { return l.keepAlive(alive, r.cluster) })
	})
	_ = r.cluster.await(alive, changeset.Selection{{Key: r.key}}, func() (bool, error) {
		err := r.claim(alive, false)
		ended := errors.Is(err, rpctypes.ErrLeaseNotFound) || alive.Err() != nil
		if !ended {
			r.reportAttempt(err)
		}
		return ended, nil
	})
	lose(nil)
	renewals.Wait()
	if ctx.Err() == nil {
		r.report(errors.New("the lease has expired or was revoked"))
		l.closeStreams()
		r.previous = l.id
		r.lease = nil
	}
}

// claim returns nil once the key has this process's lease. Without takeOver, claim replaces only an older instance's key.
// The write is a compare-and-swap, so a delayed copy of the request can't overwrite a successor.
func (r *registration) claim(ctx context.Context, takeOver bool) error {
	id := r.lease.id
	for ; ; takeOver = false { // whoever writes the key during a takeover is no predecessor
		current, err := r.read(ctx)
		switch owner := clientv3.LeaseID(current.GetLease()); {
		case err != nil, owner == id:
			return err
		case current == nil:
		case owner == clientv3.NoLease:
			return errUnleased
		case takeOver, owner == r.found:
			r.replaced = owner
		case !r.outranks(current):
			return errTaken
		}
		resp, err := send(ctx, r.cluster, func(ctx context.Context, client *clientv3.Client) (*clientv3.TxnResponse, error) {
			unchanged := clientv3.Compare(clientv3.ModRevision(r.key), "=", current.GetModRevision())
			return client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(r.key, r.value, clientv3.WithLease(id))).Commit()
		})
		if err != nil {
			return err
		}
		if resp.Succeeded {
			r.state = "" // report each write
			r.found = clientv3.NoLease
			return nil
		}
	}
}

// read returns the key, or nil.
func (r *registration) read(ctx context.Context) (*mvccpb.KeyValue, error) {
	resp, err := send(ctx, r.cluster, get(r.key))
	if err != nil {
		return nil, err
	}
	if resp.Header.Revision < r.start { // a restore has lowered the revision, so a successor would seem older
		r.start = 0
	}
	if len(resp.Kvs) == 0 {
		return nil, nil
	}
	return resp.Kvs[0], nil
}

// reportAttempt is report for the cluster's response to an attempt to register.
func (r *registration) reportAttempt(result error) {
	r.report(result)
	if r.lockout.isFinal(r.cluster, result) && len(r.lockedOut) == 0 {
		r.lockedOut <- result
	}
}

// report logs a change of the state: the reason why the service is not registered, or nil.
func (r *registration) report(obstacle error) {
	state := "registered " + changeset.Text(r.key)
	if obstacle != nil {
		state = fmt.Sprintf("%s is not registered, and register will keep trying: %v", changeset.Text(r.key), r.ExplainRefusal(obstacle))
	}
	if state != r.state {
		r.state = state
		r.logf("%s", state)
	}
}
