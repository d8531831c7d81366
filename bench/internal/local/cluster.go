// Package local measures clusters of processes on this machine. It covers what needs control of the processes: killing
// the leader, restarting a member, and reading a member's memory and disk usage.
//
// The server binary is a parameter, as in internal/testbed/proc. Requests come from package load, which uses little CPU.
package local

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// Cluster is a cluster of processes, with a load's connections to its leader.
type Cluster struct {
	*proc.Cluster
	load.Target
	Client *clientv3.Client // for what isn't measured, and for maintenance
	Leader int              // its index among the members
	// Dropper is a program, with its first arguments, that calls Drop; a Work with a large response needs a Dropper.
	Dropper []string

	connections int
	tls         *tls.Config // nil for cleartext
}

const startWithin = time.Minute

// Start starts a cluster and connects to its leader. The caller closes it.
func Start(ctx context.Context, o proc.Options, keys load.Keys, connections int) (*Cluster, error) {
	return StartTLS(ctx, o, keys, connections, nil)
}

// StartTLS is like Start, but clients connect with the given TLS configuration.
func StartTLS(ctx context.Context, o proc.Options, keys load.Keys, connections int, client *tls.Config) (*Cluster, error) {
	keys.Prefix = "/registry/holdfast/load/"
	c := &Cluster{Target: load.Target{Keys: keys}, connections: connections, tls: client}
	starting, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	var err error
	if c.Cluster, err = proc.Start(starting, o); err != nil {
		return nil, err
	}
	c.Client, err = clientv3.New(clientv3.Config{Endpoints: c.Endpoints(), Logger: zap.NewNop(), TLS: client})
	if err == nil {
		err = c.Follow(starting)
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Follow connects the load to the member that leads now.
func (c *Cluster) Follow(ctx context.Context) error {
	for {
		for i, m := range c.Members {
			if !m.Running() {
				continue
			}
			status, err := c.Client.Status(ctx, m.ClientURL)
			if err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId {
				c.Leader = i
				return c.reconnect(ctx, i)
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("the cluster has no leader: %w", ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// Connect replaces the load's connections by others, to the leader or spread over all members.
func (c *Cluster) Connect(ctx context.Context, connections int, spread bool) error {
	c.connections = connections
	if !spread {
		return c.Follow(ctx)
	}
	var all []int
	for i := range c.Members {
		all = append(all, i)
	}
	return c.reconnect(ctx, all...)
}

func (c *Cluster) reconnect(ctx context.Context, members ...int) error {
	pool, err := c.connect(ctx, c.connections, members...)
	if err != nil {
		return err
	}
	if c.Pool != nil {
		c.Pool.Close()
	}
	c.Pool = pool
	return nil
}

// connect returns connections that are spread over some members.
func (c *Cluster) connect(ctx context.Context, connections int, members ...int) (*load.Pool, error) {
	return load.Connect(ctx, connections, func(ctx context.Context, i, _ int) (*grpcclient.Conn, error) {
		at, err := url.Parse(c.Members[members[i%len(members)]].ClientURL)
		if err != nil {
			return nil, err
		}
		return grpcclient.Dial(ctx, grpcclient.Options{Address: at.Host, TLS: c.tls})
	})
}

// Close kills the processes.
func (c *Cluster) Close() error {
	if c.Pool != nil {
		c.Pool.Close()
	}
	if c.Client != nil {
		c.Client.Close()
	}
	return c.KillAll()
}
