package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/internal/base/logpipe"
	"github.com/holdfast-db/holdfast/internal/base/platform"
	"github.com/holdfast-db/holdfast/internal/cli"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const localHelp = `Start a cluster on this machine, with one process per member, and print the merged
logs. Ctrl-C stops the cluster. To see how the cluster handles a crash, kill a member
by the process ID printed at startup; the other members keep running.

The first member, n1, serves clients on --port and peers on the next port. Each
further member's ports are 10 higher.`

// localOptions are the flags of "holdfast local".
type localOptions struct {
	nodes   int
	port    int
	dataDir string
	raw     bool
	extra   []string // flags for every member
}

func newLocal() *cobra.Command {
	var o localOptions
	cmd := &cobra.Command{
		Use:   "local [flags] [-- MEMBER FLAGS]",
		Short: "Run a cluster on this machine",
		Long:  localHelp,
		Example: `  holdfast local --nodes 3
  holdfast local --nodes 5 --port 12379 --data-dir ./cluster
  holdfast local -- --log-level debug --quota-backend-bytes 1000000`,
		Args: cobra.ArbitraryArgs,
	}
	cmd.Flags().IntVar(&o.nodes, "nodes", 3, "number of members, 1 to 9")
	cmd.Flags().IntVar(&o.port, "port", 2379, "client port of the first member")
	cmd.Flags().StringVar(&o.dataDir, "data-dir", "", "directory for the members' data (default: a temporary directory, removed on exit)")
	cmd.Flags().BoolVar(&o.raw, "raw-logs", false, "print the members' JSON logs unformatted")
	cmd.RunE = cli.Run(func(cmd *cobra.Command, args []string) error {
		if o.nodes < 1 || o.nodes > 9 {
			return cli.ExitWith(cli.ExitUsage, fmt.Errorf("--nodes must be between 1 and 9 (set to %d)", o.nodes))
		}
		o.extra = args
		return o.run(cmd.Context(), cmd.OutOrStdout())
	})
	return cmd
}

// child is one member's process.
type child struct {
	name string
	*proc.Process
}

func (o *localOptions) run(ctx context.Context, out io.Writer) error {
	if err := o.checkPorts(); err != nil {
		return err
	}
	ctx, stop := cli.UntilSignal(ctx)
	defer stop()
	if o.dataDir == "" {
		dir, err := os.MkdirTemp("", "holdfast-local-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		o.dataDir = dir
	}
	pipe := logpipe.New(out, nil) // a terminal that is stopped must not stop the members
	defer pipe.Flush()
	lines := &lineWriter{w: pipe, color: cli.WantColor(out), raw: o.raw}
	children, err := o.start(lines)
	defer stopChildren(children, childStopTimeout)
	if err != nil {
		return err
	}
	go o.greet(ctx, lines, children)
	return waitChildren(ctx, lines, children)
}

// checkPorts returns an error if another process has a port of a member: its cluster
// would answer in place of this one.
func (o *localOptions) checkPorts() error {
	for i := range o.nodes {
		for _, u := range []string{o.client(i), o.peerURL(i)} {
			l, err := net.Listen("tcp", strings.TrimPrefix(u, "http://"))
			if err != nil {
				return cli.ExitWith(cli.ExitConfig, fmt.Errorf("%s can't use %s: %w; stop the process that uses the port, or choose other ports with --port", o.name(i), u, err))
			}
			l.Close()
		}
	}
	return nil
}

func (o *localOptions) start(lines *lineWriter) (children []*child, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	for i := range o.nodes {
		name := o.name(i)
		cmd := exec.Command(self, o.args(i)...)
		cmd.SysProcAttr = platform.ChildAttributes(syscall.SIGTERM) // this process stops the members in order
		cmd.Stdout, cmd.Stderr = lines.prefixed(i, name), lines.prefixed(i, name)
		cmd.WaitDelay = time.Second
		if err := cmd.Start(); err != nil {
			return children, err
		}
		children = append(children, &child{name, proc.Watch(cmd)})
	}
	return children, nil
}

func (o *localOptions) name(i int) string   { return fmt.Sprintf("n%d", i+1) }
func (o *localOptions) client(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", o.port+10*i) }
func (o *localOptions) peerURL(i int) string {
	return fmt.Sprintf("http://127.0.0.1:%d", o.port+10*i+1)
}
func (o *localOptions) clientHost(i int) string { return strings.TrimPrefix(o.client(i), "http://") }

func (o *localOptions) args(i int) []string {
	var initial []string
	for j := range o.nodes {
		initial = append(initial, o.name(j)+"="+o.peerURL(j))
	}
	args := []string{
		"serve", "--name", o.name(i), "--data-dir", filepath.Join(o.dataDir, o.name(i)),
		"--listen-client-urls", o.client(i), "--advertise-client-urls", o.client(i),
		"--listen-peer-urls", o.peerURL(i), "--initial-advertise-peer-urls", o.peerURL(i),
		"--initial-cluster", strings.Join(initial, ","), "--initial-cluster-token", "holdfast-local",
	}
	return append(args, o.extra...)
}

// greet prints how to use the cluster as soon as it is ready.
func (o *localOptions) greet(ctx context.Context, lines *lineWriter, children []*child) {
	var endpoints []string
	for i := range o.nodes {
		endpoints = append(endpoints, o.clientHost(i))
	}
	if !o.ready(ctx, endpoints) {
		return
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\nThe cluster is ready. Data: %s\n", o.dataDir)
	for i, c := range children {
		fmt.Fprintf(&b, "  %s  %s  pid %d\n", c.name, o.client(i), c.Cmd.Process.Pid)
	}
	list := strings.Join(endpoints, ",")
	fmt.Fprintf(&b, "Try:\n  holdfast put greeting hello --endpoints %s\n  holdfast status --endpoints %[1]s\n  holdfast console --endpoints %[1]s\nCtrl-C stops the cluster.\n\n", list)
	lines.write(b.String())
}

func (o *localOptions) ready(ctx context.Context, endpoints []string) bool {
	c, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Context: ctx, Logger: zap.NewNop()})
	if err != nil {
		return false
	}
	defer c.Close()
	for _, e := range endpoints {
		for {
			if _, err := c.Status(ctx, e); err == nil {
				break
			}
			if ctx.Err() != nil {
				return false
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	return true
}

// waitChildren returns after a signal, or when all members have ended.
func waitChildren(ctx context.Context, lines *lineWriter, children []*child) error {
	var left sync.WaitGroup
	for _, c := range children {
		left.Go(func() {
			if err := c.Wait(); ctx.Err() == nil {
				lines.write(fmt.Sprintf("%s exited (%v); the other members keep running\n", c.name, endOf(err)))
			}
		})
	}
	gone := make(chan struct{})
	go func() { left.Wait(); close(gone) }()
	select {
	case <-ctx.Done():
		lines.write("stopping all members\n")
		return nil
	case <-gone:
		return errors.New("all members have exited")
	}
}

func endOf(err error) string {
	if err == nil {
		return "exit status 0"
	}
	return err.Error()
}

// childStopTimeout is how long a member may take to stop before it is killed.
const childStopTimeout = 15 * time.Second

// stopChildren asks all members to exit, and kills those that are still running after the grace period.
func stopChildren(children []*child, grace time.Duration) {
	for _, c := range children {
		_ = platform.Terminate(c.Cmd.Process) // it may have ended already
	}
	deadline := time.Now().Add(grace)
	for _, c := range children {
		c.WaitOrKill(deadline)
	}
}
