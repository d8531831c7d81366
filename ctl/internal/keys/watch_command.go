package keys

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

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/base/redial"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/cli/conn"
)

const (
	burstWindow    = 100 * time.Millisecond // the changes within this time of a first change cause one run
	reconnectPause = time.Second
	killAfter      = 10 * time.Second // from SIGTERM to SIGKILL, for a command that runs when the watch is stopped
)

// trigger runs a command with the current state of the watched keys, whenever that state has changed. It uses the
// watch only as a signal to read again, so a lost connection or a compaction can't make it miss the latest state.
type trigger struct {
	flags   *conn.ClientFlags
	cmd     *cobra.Command
	scope   keyspace.Scope
	command []string

	last   []byte // fingerprint of the last run's keys; nil before the first run
	failed bool   // the last run

	outages *redial.Reporter
}

// runUntilSignal returns nil after SIGTERM or SIGHUP. After Ctrl-C the process ends by SIGINT, which stops a calling script.
func (t *trigger) runUntilSignal() error {
	if _, err := exec.LookPath(t.command[0]); err != nil {
		return cli.ExitWith(cli.ExitUsage, fmt.Errorf("%w; pass a program and its arguments, or sh -c 'SCRIPT'", err))
	}
	config, err := t.flags.Config(t.cmd.Context())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(t.cmd.Context())
	defer cancel()
	signals, received := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(signals, cli.EndSignals()...)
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
	if err := t.reconnect(ctx, config); ctx.Err() == nil {
		return err
	}
	if <-received == os.Interrupt {
		platform.ExitInterrupted()
	}
	return nil
}

// reconnect follows the keys through outages. An error before the first run is final, because the flags may be wrong.
func (t *trigger) reconnect(ctx context.Context, config clientv3.Config) error {
	t.outages = conn.NewOutageLog(t.cmd.ErrOrStderr())
	for {
		s, err := t.flags.OpenLasting(ctx, config, t.outages)
		if err == nil {
			err = s.Explain(t.follow(ctx, s))
			s.Close()
		}
		err = t.flags.NameTimeout(err)
		if t.last == nil || ctx.Err() != nil || errors.As(err, new(*conn.LoginError)) || errors.Is(err, rpctypes.ErrPermissionDenied) {
			return err
		}
		if t.outages.Note(err); !pause(ctx, reconnectPause) {
			return ctx.Err()
		}
	}
}

// follow runs the command after each change, until the session fails. Only the end of ctx stops a running command.
func (t *trigger) follow(ctx context.Context, s *conn.Session) error {
	key, end := t.scope.Bounds()
	var changed <-chan error
	for {
		reading, cancel := context.WithTimeout(s.Context, t.flags.Timeout)
		resp, err := s.Get(reading, key, clientv3.WithRange(end))
		if cancel(); err != nil {
			return err
		}
		if t.outages.Reset() {
			t.logf("connected again, at revision %d", resp.Header.Revision)
		}
		if !bytes.Equal(t.last, fingerprint(resp.Kvs, t.failed)) {
			t.run(ctx, resp)
		}
		if changed == nil {
			changed = merge(s.Watch(clientv3.WithRequireLeader(s.Context), key, clientv3.WithRange(end), clientv3.WithRev(resp.Header.Revision+1)))
		}
		switch err, open := <-changed; {
		case !open:
			return errors.New("the watch has ended")
		case errors.Is(err, rpctypes.ErrCompacted):
			changed = nil
		case err != nil:
			return err
		}
		if !pause(ctx, burstWindow) {
			return ctx.Err()
		}
	}
}

// merge reduces the responses that arrive between two receives to the first response's error, which is nil for a change.
// Responses therefore don't accumulate while a command runs.
func merge(responses clientv3.WatchChan) <-chan error {
	merged := make(chan error, 1)
	go func() {
		defer close(merged)
		for resp := range responses {
			select {
			case merged <- resp.Err():
			default:
			}
		}
	}()
	return merged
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
func (t *trigger) run(ctx context.Context, resp *clientv3.GetResponse) {
	var input bytes.Buffer
	for _, kv := range resp.Kvs {
		out := cli.Printer{W: &input, JSON: t.scope.Prefix || t.flags.Output == "json" && t.cmd.Flags().Changed("output")}
		_ = out.Print(rowOf(kv), "%s", kv.Value) // a buffer accepts every write
	}
	child := exec.CommandContext(ctx, t.command[0], t.command[1:]...)
	child.Stdin, child.Stdout, child.Stderr = &input, t.cmd.OutOrStdout(), t.cmd.ErrOrStderr()
	child.Env = append(os.Environ(), fmt.Sprint("HOLDFAST_WATCH_REVISION=", resp.Header.Revision), fmt.Sprint("HOLDFAST_WATCH_COUNT=", len(resp.Kvs)))
	child.WaitDelay = killAfter
	child.Cancel = func() error {
		if child.Process.Signal(syscall.SIGTERM) != nil { // Windows has no SIGTERM
			return child.Process.Kill()
		}
		return nil
	}
	err := child.Run()
	t.failed = err != nil && !errors.Is(err, exec.ErrWaitDelay) // a background process of the command may keep the input open
	t.last = fingerprint(resp.Kvs, t.failed)
	if t.failed && ctx.Err() == nil {
		t.logf("the command failed at revision %d (%v); it runs again after the next write", resp.Header.Revision, err)
	}
}

func (t *trigger) logf(format string, args ...any) {
	fmt.Fprintf(t.cmd.ErrOrStderr(), "holdfast: "+format+"\n", args...)
}

// pause reports whether d has passed before ctx ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
