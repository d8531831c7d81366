package torture

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// grpcProxyName replaces the member's name in the history of an operation.
const grpcProxyName = "grpc-proxy"

// grpcProxy is a "grpc-proxy" process in front of all members. It gets no faults, so it must survive the members' faults.
type grpcProxy struct {
	process *proc.Process
	exited  atomic.Bool
	port    int
	logPath string
}

// startGRPCProxy starts the proxy, and adds it to the clients' targets once it serves a read.
func (t *runner) startGRPCProxy(ctx context.Context) (err error) {
	p := &grpcProxy{logPath: filepath.Join(t.config.Dir, "grpc-proxy.log")}
	if p.port, err = proc.FreePort(); err != nil {
		return err
	}
	t.grpcProxy = p
	log, err := os.OpenFile(p.logPath, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	address := fmt.Sprintf("127.0.0.1:%d", p.port)
	cmd := exec.Command(t.config.Binary, "grpc-proxy", "start", "--listen-addr", address, "--advertise-client-url", address,
		"--endpoints", strings.Join(t.rig.cluster.Endpoints(), ","), "--data-dir", filepath.Join(t.config.Dir, "grpc-proxy"))
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, platform.ChildAttributes(syscall.SIGKILL)
	if err := cmd.Start(); err != nil {
		return err
	}
	p.process = proc.Watch(cmd)
	go func() {
		_ = p.process.Wait() // awaitRead reports the exit status
		p.exited.Store(true)
	}()
	if err := t.rig.clients.addGRPCProxy("http://" + address); err != nil {
		return err
	}
	return p.awaitRead(ctx, t.rig.clients.get(t.rig.clients.grpcProxy(), 0))
}

// awaitRead waits until the proxy serves a linearizable read.
func (p *grpcProxy) awaitRead(ctx context.Context, client *clientv3.Client) error {
	ctx, cancel := context.WithTimeout(ctx, healTimeout)
	defer cancel()
	for {
		_, err := client.Get(ctx, prefix)
		switch {
		case err == nil:
			return nil
		case p.exited.Load():
			return &verdictError{Crashed, fmt.Errorf("grpc-proxy exited unexpectedly (%v): see %s", p.process.Cmd.ProcessState, p.logPath)}
		case ctx.Err() != nil:
			return fmt.Errorf("grpc-proxy serves no read: %w: see %s", err, p.logPath)
		}
		ctxtime.Sleep(ctx, afterError)
	}
}

func (p *grpcProxy) stop() {
	if p.process != nil {
		p.process.WaitOrKill(time.Now())
	}
	proc.ReleasePort(p.port)
}

// Proxied counts the part of a round's load that passed through grpc-proxy.
type Proxied struct {
	Operations int // acknowledged
	Events     int
}

func countProxied(writers []*writer, watchers []*watcher) (n Proxied) {
	for _, w := range writers {
		n.Operations += w.proxied
	}
	for _, w := range watchers {
		n.Events += w.proxied
	}
	return n
}
