package keycmd

import (
	"bytes"
	"context"
	"crypto/sha256"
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
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const (
	burstWindow    = 100 * time.Millisecond // the changes within this time of a first change cause one run
	reconnectPause = time.Second
	killAfter      = 10 * time.Second // from SIGTERM to SIGKILL, for a command that runs when the watch is stopped
	retryPauseMin  = time.Second
	retryPauseMax  = 30 * time.Second
)

// trigger runs a command with the current state of the watched keys, whenever that state has changed. It reads the
// keys for each new watch stream, so a lost connection, a compaction or a restore can't make it miss the latest state.
type trigger struct {
	flags   *conn.ClientFlags
	cmd     *cobra.Command
	scope   changeset.Scope
	command []string
	retry   bool // the command is safe to repeat
	mirror  mirror

	last   []byte // fingerprint of the last run's keys; nil before the first run
	failed bool   // the last run

	// Only the goroutine of reconnect uses these fields.
	outages *redial.Reporter
	started bool // the keys have been read
}

// runUntilSignal returns nil after SIGTERM or SIGHUP. After Ctrl-C the process ends by SIGINT, which stops a calling script.
func (t *trigger) runUntilSignal() error {
	if _, err := exec.LookPath(t.command[0]); err != nil {
		return cli.ExitWith(cli.ExitUsage, cli.ExplainStart(err))
	}
	config, err := t.flags.Config(t.cmd.Context())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(t.cmd.Context())
	defer cancel()
	signals, received := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(signals, append(cli.EndSignals(), syscall.SIGQUIT)...) // Ctrl-\ doesn't reach the command's process group
	defer signal.Stop(signals)
	go func() {
		defer close(received)
		select {
		case s := <-signals:
			received <- s
			cancel()
		case <-ctx.Done():
		}
	}()
	t.mirror.written = make(chan struct{}, 1)
	ended := make(chan error, 1)
	go func() { ended <- t.reconnect(ctx, config) }()
	err = t.runAfterChanges(ctx, ended)
	if ctx.Err() == nil {
		return err
	}
	switch <-received {
	case os.Interrupt:
		platform.ExitInterrupted()
	case syscall.SIGQUIT:
		return errors.New("stopped by SIGQUIT")
	}
	return nil
}

// reconnect follows the keys through outages. An error before the first run is final, because the flags may be wrong.
func (t *trigger) reconnect(ctx context.Context, config clientv3.Config) error {
	t.outages = conn.NewOutageLog(t.cmd.ErrOrStderr())
	for {
		s, err := t.flags.OpenLasting(ctx, config, t.outages)
		if err == nil {
			err = s.Explain(t.follow(s))
			s.Close()
		}
		err = t.flags.NameTimeout(err)
		refused := errors.As(err, new(*conn.LoginError)) || errors.Is(err, rpctypes.ErrPermissionDenied) ||
			config.Token != "" && errors.Is(err, rpctypes.ErrInvalidAuthToken) // only a password gives a new token
		if !t.started || ctx.Err() != nil || refused {
			return err
		}
		if err == nil {
			continue
		}
		t.outages.Note(err)
		if !ctxtime.Sleep(ctx, reconnectPause) {
			return ctx.Err()
		}
	}
}

// follow keeps the mirror current, until the session fails. It returns nil if a later read times out, because only a
// new session examines the endpoints again, and can name the cause.
func (t *trigger) follow(s *conn.Session) error {
	for next, first := time.Now(), true; ctxtime.Sleep(s.Context, time.Until(next)); first = false {
		next = time.Now().Add(reconnectPause)
		cursor := &changeset.Cursor{Client: s.Client, Timeout: t.flags.Timeout, Scope: t.scope}
		resp, err := cursor.Read(s.Context)
		if !first && errors.Is(err, context.DeadlineExceeded) {
			return nil
		} else if err != nil {
			return err
		}
		if t.outages.Reset() {
			t.logf("connected again, at revision %d", resp.Header.Revision)
		}
		t.started = true
		t.mirror.replace(resp.Kvs, resp.Header.Revision)
		if err := cursor.Watch(s.Context, t.mirror.apply); !historyLost(err) && !changeset.Disconnected(err) {
			return err
		}
	}
	return s.Context.Err()
}

// runAfterChanges runs the command whenever a run is due, and returns the error from ended. Only the end of ctx stops
// a running command.
func (t *trigger) runAfterChanges(ctx context.Context, ended <-chan error) error {
	var retry <-chan time.Time // nil unless a failed run is to be repeated
	for backoff := retryPauseMin; ; {
		due := false
		select {
		case err := <-ended:
			return err
		case <-retry:
			due = true
		case <-t.mirror.written:
			if t.last != nil {
				ctxtime.Sleep(ctx, burstWindow)
			}
		}
		kvs, revision, changed := t.mirror.take(t.failed)
		if changed && t.retry { // even if the change was undone: a command that reads the store may have seen the change
			due, backoff = true, retryPauseMin
		}
		due = due || (changed || t.failed) && !bytes.Equal(t.last, fingerprint(kvs, t.failed))
		if !due || ctx.Err() != nil {
			continue
		}
		err := t.run(ctx, kvs, revision)
		switch {
		case !t.failed || ctx.Err() != nil:
			retry = nil
		case t.retry:
			t.logf("the command failed at revision %d (%v); it runs again in %v", revision, err, backoff)
			retry, backoff = time.After(backoff), min(2*backoff, retryPauseMax)
		default:
			t.logf("the command failed at revision %d (%v); it runs again after the next write, or sooner with --retry", revision, err)
		}
	}
}

// fingerprint identifies the keys and values. With revisions, it also differs after a put of an unchanged value, which
// is how a user repeats a failed run.
func fingerprint(kvs []*mvccpb.KeyValue, revisions bool) []byte {
	h := sha256.New()
	for _, kv := range kvs {
		fmt.Fprintf(h, "%d:%s%d:%s", len(kv.Key), kv.Key, len(kv.Value), kv.Value)
		if revisions {
			fmt.Fprintf(h, "%d;", kv.ModRevision)
		}
	}
	return h.Sum(nil)
}

// run runs the command once, and waits for it.
func (t *trigger) run(ctx context.Context, kvs []*mvccpb.KeyValue, revision int64) error {
	var input bytes.Buffer
	for _, kv := range kvs {
		out := cli.Printer{W: &input, JSON: t.scope.Prefix || t.flags.Output == "json" && t.cmd.Flags().Changed("output")}
		_ = out.Print(rowOf(kv), "%s", kv.Value) // a buffer accepts every write
	}
	child := exec.Command(t.command[0], t.command[1:]...)
	child.Stdin, child.Stdout, child.Stderr = &input, t.cmd.OutOrStdout(), t.cmd.ErrOrStderr()
	child.Env = append(os.Environ(), fmt.Sprint("HOLDFAST_WATCH_REVISION=", revision), fmt.Sprint("HOLDFAST_WATCH_COUNT=", len(kvs)))
	child.WaitDelay = killAfter
	interrupted, err := platform.RunGroup(ctx, child, killAfter)
	if interrupted {
		platform.InterruptCallers() // this process gets the signal too, which ends ctx
		<-ctx.Done()
	}
	t.failed = err != nil && !errors.Is(err, exec.ErrWaitDelay) // a background process of the command may keep the input open
	t.last = fingerprint(kvs, t.failed)
	return cli.ExplainStart(err)
}

func (t *trigger) logf(format string, args ...any) {
	fmt.Fprintf(t.cmd.ErrOrStderr(), "holdfast: "+format+"\n", args...)
}
