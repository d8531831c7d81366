package calibrate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/bench/internal/local"
	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	valueBytes = 256
	// warmUp exceeds the time that a member takes to notice a change of its disk's control file.
	warmUp   = 300 * time.Millisecond
	patience = 10 * time.Second
)

// servers are real processes, with a delaying proxy before each peer port and --test-disk for slow syncs.
type servers struct {
	dir     string
	cluster *local.Cluster
	network *faultnet.Proxies
}

// anyMember stands for the dialing end of every connection, because all links have the same delay.
const anyMember = members

func startServers(ctx context.Context, binary, parent, policy string) (*servers, error) {
	parent, err := filepath.Abs(parent) // members run in their own directories
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "holdfast-bench-")
	if err != nil {
		return nil, err
	}
	s, next := &servers{dir: dir, network: faultnet.NewProxies()}, 0
	o := proc.Options{
		Binary: binary, Members: members, Dir: dir, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"},
		Args: []string{"--batch-policy=" + policy, "--test-disk=control=../" + controlFile},
		PeerURL: func(listen string) (string, error) {
			address, err := s.network.Add(next, strings.TrimPrefix(listen, "http://"), func(*net.TCPConn) int { return anyMember })
			next++
			return "http://" + address, err
		},
	}
	if s.cluster, err = local.Start(ctx, o, load.Keys{Count: 1000, ValueBytes: valueBytes}, 1); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

const controlFile = "disk.control"

func (s *servers) measure(ctx context.Context, c Condition, slice time.Duration) (Figures, error) {
	for i := range members {
		d := faultnet.Direction{From: anyMember, To: i}
		s.network.SetDelay(c.RTT/2, d, d.Reverse())
	}
	if err := os.WriteFile(filepath.Join(s.dir, controlFile), []byte("slow="+c.Sync.String()), 0o600); err != nil {
		return Figures{}, err
	}
	if err := s.cluster.Connect(ctx, max(c.Load.Proposers, 1), false); err != nil { // clients are independent, as in the simulator
		return Figures{}, err
	}
	run := c.Load.Run(s.cluster.Calls(s.cluster.Keys.Put()), warmUp, patience)
	if _, err := run.Do(ctx); err != nil {
		return Figures{}, err
	}
	run.For = slice
	o, err := run.Do(ctx)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return Figures{}, err
	}
	if o.Answered() == 0 {
		return Figures{}, fmt.Errorf("none of %d puts to the server succeeded: %v", o.Sent, o.Errors)
	}
	return Figures{c.Load.Throughput(o, slice), time.Duration(o.Latency.ValueAtPercentile(50)), float64(o.Failed) / float64(o.Sent)}, nil
}

func (s *servers) close() (err error) {
	if s.cluster != nil {
		err = s.cluster.Close()
	}
	s.network.Close()
	return errors.Join(err, os.RemoveAll(s.dir))
}
