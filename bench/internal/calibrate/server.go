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
	"github.com/holdfast-db/holdfast/bench/internal/policybench"
	"github.com/holdfast-db/holdfast/internal/testbed/faultnet"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

const (
	keyDigits = 8 // after the prefix of package load's keys
	// controlDelay exceeds the time that a member takes to notice a change of its disk's control file.
	controlDelay = 20 * time.Millisecond
	patience     = 10 * time.Second
)

// servers are real processes, with a delaying proxy before each peer port and --test-disk for slow syncs.
type servers struct {
	condition Condition
	dir       string
	cluster   *local.Cluster
	network   *faultnet.Proxies
}

// anyMember stands for the dialing end of every connection, because all links have the same delay.
const anyMember = members

func startServers(ctx context.Context, binary, parent, policy string, c Condition) (*servers, error) {
	parent, err := filepath.Abs(parent) // members run in their own directories
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "holdfast-bench-")
	if err != nil {
		return nil, err
	}
	s, next := &servers{condition: c, dir: dir, network: faultnet.NewProxies()}, 0
	o := proc.Options{
		Binary: binary, Members: members, Dir: dir, Env: []string{"HOLDFAST_ALLOW_TEST_DISK=yes"},
		Args: []string{"--batch-policy=" + policy, "--test-disk=control=../" + controlFile},
		PeerURL: func(listen string) (string, error) {
			address, err := s.network.Add(next, strings.TrimPrefix(listen, "http://"), func(*net.TCPConn) int { return anyMember })
			next++
			return "http://" + address, err
		},
	}
	if s.cluster, err = local.Start(ctx, o, load.Keys{Count: 1000}, c.Load.Connections()); err != nil {
		return nil, errors.Join(err, s.close())
	}
	s.cluster.Keys.ValueBytes = policybench.CommandBytes - len(s.cluster.Keys.Prefix) - keyDigits
	for i := range members {
		d := faultnet.Direction{From: anyMember, To: i}
		s.network.SetDelay(c.RTT/2, d, d.Reverse())
	}
	for began := time.Now(); s.preallocating() && time.Since(began) < patience; {
		time.Sleep(controlDelay)
	}
	return s, nil
}

// preallocating reports whether a member is still filling a WAL segment with zeros, as it does after its start.
func (s *servers) preallocating() (found bool) {
	_ = filepath.WalkDir(s.dir, func(name string, _ os.DirEntry, _ error) error {
		found = found || filepath.Ext(name) == ".new"
		return nil
	})
	return found
}

const controlFile = "disk.control"

// setDisks gives the disks the condition's syncs. A profile's text differs in each round, which resets the credits.
func (s *servers) setDisks(round int) error {
	text := "slow=" + s.condition.Sync.String()
	if p := s.condition.Disk; p != nil {
		text = fmt.Sprintf("profile=%v # round %d", p, round)
	}
	err := os.WriteFile(filepath.Join(s.dir, controlFile), []byte(text), 0o600)
	time.Sleep(controlDelay)
	return err
}

// measure runs one round.
func (s *servers) measure(ctx context.Context, round int, slice time.Duration) (Figures, error) {
	if err := errors.Join(s.cluster.Follow(ctx), s.setDisks(round)); err != nil {
		return Figures{}, err
	}
	c, puts := s.condition, s.cluster.Calls(s.cluster.Keys.Put())
	c.Load.Seed = uint64(round)
	if warmUp := c.warmUp(slice); warmUp > 0 {
		if _, err := c.Load.Run(puts, warmUp, patience).Do(ctx); err != nil {
			return Figures{}, err
		}
	}
	o, err := c.Load.Run(puts, slice, patience).Do(ctx)
	if err = errors.Join(err, ctx.Err()); err != nil {
		return Figures{}, err
	}
	if o.Answered() == 0 {
		return Figures{}, fmt.Errorf("none of %d puts to the server succeeded: %v", o.Sent, o.Errors)
	}
	return Figures{c.Load.Throughput(o, slice), time.Duration(o.Latency.ValueAtPercentile(50)), float64(o.Failed) / float64(o.Sent), o.Sent}, nil
}

func (s *servers) close() (err error) {
	if s.cluster != nil {
		err = s.cluster.Close()
	}
	s.network.Close()
	return errors.Join(err, os.RemoveAll(s.dir))
}
