package servertest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"

	"google.golang.org/grpc/grpclog"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/disk/testdisk"
	"github.com/holdfast-db/holdfast/member/recovery"
	"github.com/holdfast-db/holdfast/raft"
	"github.com/holdfast-db/holdfast/server"
	"github.com/holdfast-db/holdfast/server/settings"
)

// controlVariable turns the test binary into a member. Its value is the address of the control connection, on which
// the test sends JSON values: one launch, then commands. The member exits when that connection closes.
const controlVariable = "HOLDFAST_SERVERTEST_CONTROL"

// launch is everything that a member's process needs to start.
type launch struct {
	Config  server.Config
	Proxies map[string]string // from a peer's address to the proxy that this member dials instead
}

const (
	commandStatus = "status" // the only command with a reply
	commandKill   = "kill"
	commandStop   = "stop"
)

type status struct {
	Ready, Leading bool
	Term           raft.Term
	Leader         raft.NodeID
}

func init() {
	if address := os.Getenv(controlVariable); address != "" {
		exit(runChild(address))
	}
}

func exit(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// child is the member inside its own process.
type child struct {
	launch
	disk   *testdisk.Volatile
	server atomic.Pointer[server.Server] // nil until server.Start returns
}

// runChild starts the server and executes commands. It returns only when the control connection fails.
func runChild(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return fmt.Errorf("servertest: cannot reach the test (unset %s unless Start set it): %w", controlVariable, err)
	}
	commands := json.NewDecoder(conn)
	c := &child{disk: testdisk.NewVolatile(disk.OS{}, testdisk.VolatileOptions{SkipBaseSync: true})}
	if err := commands.Decode(&c.launch); err != nil {
		return fmt.Errorf("servertest: cannot read the configuration: %w", err)
	}
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard))
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	go func() { exit(errors.Join(c.serve(ctx), c.disk.Freeze())) }()
	for err == nil {
		var command string
		err = commands.Decode(&command)
		switch command {
		case commandStatus:
			err = json.NewEncoder(conn).Encode(c.status())
		case commandStop:
			stop()
		case commandKill:
			c.kill()
		}
	}
	return fmt.Errorf("servertest: lost the connection to the test: %w", err)
}

// serve runs the server until ctx is canceled or the server fails. Like "holdfast serve", it starts the server again
// if the member has to rejoin the cluster.
func (c *child) serve(ctx context.Context) error {
	cfg := c.Config
	cfg.Starting = ctx
	cfg.Seams = settings.Seams{FS: c.disk, DialPeer: c.dialPeer, UnbufferedLog: true, NewPorts: true}
	for {
		s, err := server.Start(cfg)
		if errors.Is(err, context.Canceled) && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		c.server.Store(s)
		select {
		case <-ctx.Done():
			return s.Stop()
		case <-s.Stopped():
		}
		c.server.Store(nil)
		if err := s.Err(); !errors.Is(err, recovery.ErrWithdrawn) && (!recovery.Restartable(err) || cfg.Rejoin == "never") {
			return err
		}
	}
}

func (c *child) dialPeer(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, network, cmp.Or(c.Proxies[address], address))
}

func (c *child) status() status {
	s := c.server.Load()
	if s == nil {
		return status{}
	}
	r := s.Status().Raft
	st := status{Leading: r.Role == raft.Leader, Term: r.Term, Leader: r.Leader}
	select {
	case <-s.Ready():
		st.Ready = true
	default:
	}
	return st
}

// kill crashes the process. Unsynced data is in this process's memory, so it is first handed to the kernel, where it
// would be without the volatile disk. The server takes no part in that.
func (c *child) kill() {
	self, err := os.FindProcess(os.Getpid())
	if err = errors.Join(err, c.disk.Freeze()); err != nil {
		exit(err)
	}
	if err := self.Kill(); err != nil {
		exit(err)
	}
	select {}
}
