package main

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"

	"github.com/holdfast-db/holdfast/bench/internal/replbench"
)

// hashicorpCluster is a cluster of hashicorp/raft, the library of Consul and Vault, with its usual log.
type hashicorpCluster struct {
	dir    string
	nodes  []*raft.Raft
	closes []func() error
}

// nothing is a state machine without state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                 { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (nothing) Restore(r io.ReadCloser) error       { return r.Close() }

func startHashicorp(dir string, members int) (replbench.Cluster, error) {
	c := &hashicorpCluster{dir: dir}
	var servers []raft.Server
	for id := range members {
		own := filepath.Join(dir, strconv.Itoa(id))
		if err := os.MkdirAll(own, 0o700); err != nil {
			return nil, err
		}
		log, err := raftwal.Open(own)
		if err != nil {
			return nil, err
		}
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 3, 10*time.Second, io.Discard)
		if err != nil {
			return nil, err
		}
		o := raft.DefaultConfig()
		o.LocalID, o.LogOutput, o.LogLevel = raft.ServerID(strconv.Itoa(id)), io.Discard, "ERROR"
		o.MaxAppendEntries, o.BatchApplyCh = 1024, true // as many as the others take at a time
		node, err := raft.NewRaft(o, nothing{}, log, log, raft.NewDiscardSnapshotStore(), network)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node)
		c.closes = append(c.closes, func() error { return node.Shutdown().Error() }, network.Close, log.Close)
		servers = append(servers, raft.Server{ID: o.LocalID, Address: network.LocalAddr()})
	}
	if err := c.nodes[0].BootstrapCluster(raft.Configuration{Servers: servers}).Error(); err != nil {
		return nil, err
	}
	return c, wait(func() bool { return c.leader() != nil })
}

func (c *hashicorpCluster) leader() *raft.Raft {
	for _, n := range c.nodes {
		if n.State() == raft.Leader {
			return n
		}
	}
	return nil
}

func (c *hashicorpCluster) Propose(command []byte) error {
	n := c.leader()
	if n == nil {
		return raft.ErrLeadershipLost
	}
	return n.Apply(command, 0).Error()
}

func (c *hashicorpCluster) Close() error {
	if err := closeAll("hashicorp/raft", c.closes); err != nil {
		return err
	}
	return os.RemoveAll(c.dir)
}
