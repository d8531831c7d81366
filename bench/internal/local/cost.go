package local

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/bench/internal/load"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
)

// Memory is the leader's resident memory now, and at its peak.
func (c *Cluster) Memory() (proc.Usage, error) { return c.Members[c.Leader].Usage() }

// Disk is the size of the leader's data directory.
func (c *Cluster) Disk() (bytes int64, err error) { return DirSize(c.Members[c.Leader].DataDir) }

// DirSize sums the sizes of the files under dir. It ignores files that are deleted during the walk.
func DirSize(dir string) (bytes int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil || entry.IsDir() {
			return err
		}
		if info, err := entry.Info(); err == nil {
			bytes += info.Size()
		}
		return nil
	})
	return bytes, err
}

const (
	stopWithin  = 2 * time.Minute
	readyWithin = 10 * time.Minute
)

// Restart ends the only member, by SIGKILL or a clean stop, and returns the time from its start to its first answer to a
// linearizable read.
func (c *Cluster) Restart(ctx context.Context, kill bool) (time.Duration, error) {
	m := c.Members[0]
	if len(c.Members) > 1 {
		return 0, fmt.Errorf("a restart is measured with one member, not %d", len(c.Members))
	}
	end := func() error { return m.Stop(stopWithin) }
	if kill {
		end = m.Kill
	}
	if err := end(); err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	began := time.Now()
	if err := m.Start(); err != nil {
		return 0, err
	}
	for {
		if c.reads(ctx) {
			return time.Since(began), c.Follow(ctx)
		}
		select {
		case <-m.Exited():
			return 0, fmt.Errorf("the member exited:\n%s", m.LogTail(10))
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(time.Millisecond):
		}
	}
}

// reads reports whether a linearizable read succeeds, on a connection of its own.
func (c *Cluster) reads(ctx context.Context) bool {
	pool, err := c.connect(ctx, 1, 0)
	if err != nil {
		return false
	}
	defer pool.Close()
	target := load.Target{Pool: pool}
	return target.Ask(ctx, "/etcdserverpb.KV/Range", &etcdserverpb.RangeRequest{Key: []byte("any")}, &etcdserverpb.RangeResponse{}) == nil
}
