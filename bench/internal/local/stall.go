package local

import (
	"context"
	"errors"
	"io"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/bench/internal/load"
)

// Work is a task that a server must perform beside its clients' requests.
type Work struct {
	Name string
	Does string
	do   func(context.Context, *Cluster) error
}

// Works lists the tasks during which etcd's clients wait longest.
var Works = []Work{
	{"compaction", "discards all old revisions", compact},
	{"snapshot", "streams a snapshot to a client", func(ctx context.Context, c *Cluster) error {
		return c.drop(ctx, "/etcdserverpb.Maintenance/Snapshot", &etcdserverpb.SnapshotRequest{})
	}},
	{"hash", "computes HashKV over all keys", func(ctx context.Context, c *Cluster) error {
		_, err := c.Client.HashKV(ctx, c.leaderURL(), 0)
		return err
	}},
	{"defragmentation", "runs Defragment, as etcd's operators do after a compaction", func(ctx context.Context, c *Cluster) error {
		_, err := c.Client.Defragment(ctx, c.leaderURL())
		return err
	}},
	{"list", "one client reads all keys with one request", func(ctx context.Context, c *Cluster) error {
		return c.drop(ctx, "/etcdserverpb.KV/Range", c.Keys.All())
	}},
}

func (c *Cluster) leaderURL() string { return c.Members[c.Leader].ClientURL }

func compact(ctx context.Context, c *Cluster) error {
	r, err := c.Client.Get(ctx, "any")
	if err == nil {
		_, err = c.Client.Compact(ctx, r.Header.Revision, clientv3.WithCompactPhysical())
	}
	return err
}

// Save copies the leader's data as `etcdctl snapshot save` does, and returns how much that was.
func (c *Cluster) Save(ctx context.Context, w io.Writer) (bytes int64, err error) {
	only, err := clientv3.New(clientv3.Config{Endpoints: []string{c.leaderURL()}, Logger: c.Client.GetLogger()})
	if err != nil {
		return 0, err
	}
	defer only.Close()
	r, err := only.Snapshot(ctx)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	return io.Copy(w, r)
}

const (
	stallMax   = 10 * time.Minute // that a work may take
	stallAfter = 500 * time.Millisecond
	stallLeast = 2 * time.Second // of writes for each work, however quickly it is done
)

// Stalled is how long writes took, from the moment at which each was to be sent: while a member did some work, and over the
// same length of time without it. The maximum is the longest that any client would have waited.
type Stalled struct {
	With, Without *load.Outcome
	Took          time.Duration // the work
}

// More is by how much the longest write waited longer with the work. It may be negative, since each machine stalls by
// itself now and then.
func (s *Stalled) More() time.Duration {
	return time.Duration(s.With.Latency.Max() - s.Without.Latency.Max())
}

// Stall is During followed by a control run: the same load for the same time, without the work.
func (c *Cluster) Stall(ctx context.Context, w Work, rate float64) (*Stalled, error) {
	s, err := c.During(ctx, w, rate)
	if err != nil {
		return nil, err
	}
	c.Settle(ctx)
	control := load.Run{Sender: c.Calls(c.Keys.Put()), Rate: rate, For: s.With.Took, Patience: time.Minute}
	s.Without, err = control.Do(ctx)
	return s, err
}

// During does the work while keys are written at a constant rate. It leaves Without nil.
func (c *Cluster) During(ctx context.Context, w Work, rate float64) (*Stalled, error) {
	s, worked := &Stalled{}, make(chan struct{})
	began := time.Now()
	var problem error
	go func() {
		defer close(worked)
		time.Sleep(stallAfter)
		started := time.Now()
		problem = w.do(ctx, c)
		s.Took = time.Since(started)
		time.Sleep(max(stallAfter, stallLeast-time.Since(began)))
	}()
	r := load.Run{Sender: c.Calls(c.Keys.Put()), Rate: rate, For: stallMax, Until: worked, Patience: time.Minute}
	var err error
	s.With, err = r.Do(ctx)
	<-worked
	if err = errors.Join(err, problem); err != nil {
		return nil, err
	}
	return s, nil
}
