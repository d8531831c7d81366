package server

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/disk"
	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// gatedDisk blocks the syncs of new files while its gate is locked.
type gatedDisk struct {
	disk.FS
	gate *sync.RWMutex
}

type gatedFile struct {
	disk.File
	gate *sync.RWMutex
}

func (d gatedDisk) Create(name string) (disk.File, error) { return d.wrap(d.FS.Create(name)) }
func (d gatedDisk) Open(name string) (disk.File, error)   { return d.wrap(d.FS.Open(name)) }

func (d gatedDisk) wrap(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return gatedFile{f, d.gate}, nil
}

func (f gatedFile) SyncData() error {
	f.gate.RLock()
	defer f.gate.RUnlock()
	return f.File.SyncData()
}

// stalledJob is a client that has sent more than the largest window, and then a revocation, to a member whose disk stalls.
type stalledJob struct {
	*cluster
	job            *clientv3.Client
	lease          clientv3.LeaseID
	cancel, resume func()
}

func startStalledJob(t *testing.T, valueBytes int, disableAdmission bool) *stalledJob {
	var gate sync.RWMutex
	j := &stalledJob{cluster: newCluster(t, 1, func(cfg *Config) {
		cfg.Seams.FS = gatedDisk{disk.OS{}, &gate}
		cfg.ElectionMS = 50_000 // no request times out
		cfg.DisableAdmission = disableAdmission
	})}
	j.job = j.client()
	ctx, cancel := context.WithCancel(t.Context())
	lease, err := j.job.Grant(ctx, 3600)
	if err != nil {
		t.Fatal(err)
	}
	j.lease, j.cancel = lease.ID, cancel
	gate.Lock()
	j.resume = sync.OnceFunc(gate.Unlock)
	t.Cleanup(j.resume)

	conn, value := j.job.ActiveConnection(), []byte(strings.Repeat("v", valueBytes))
	puts := 36 << 20 / valueBytes
	for i := range puts {
		go pb.NewKVClient(conn).Put(ctx, &pb.PutRequest{Key: fmt.Append(nil, "job/", i), Value: value})
	}
	j.await("the puts", func() bool { return j.metric(t, "etcd_server_proposals_pending") == puts })
	go pb.NewLeaseClient(conn).LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: int64(j.lease)})
	j.await("the revocation", func() bool { return j.metric(t, "etcd_server_proposals_pending") == puts+1 })
	return j
}

func (j *stalledJob) metric(t *testing.T, name string) int {
	sum, _ := value(gather(t, j.members[0])[name])
	return int(sum)
}

const waitingWrites = "holdfast_admission_waiting_writes"

// The waiting writes of a job that has given up must not follow its successor's delete. The job's revocation must run.
func TestAbandonedWritesAreDropped(t *testing.T) {
	for _, tt := range []struct {
		bytes      int // below and above the limit of the fast path
		disconnect bool
	}{{60_000, false}, {60_000, true}, {100_000, true}} {
		t.Run(fmt.Sprintf("%+v", tt), func(t *testing.T) {
			j := startStalledJob(t, tt.bytes, false)
			j.await("waiting writes", func() bool { return j.metric(t, waitingWrites) > 1 })
			if tt.disconnect {
				j.job.Close()
			} else {
				j.cancel()
			}
			j.await("the end of the waiting puts", func() bool { return j.metric(t, waitingWrites) <= 1 })
			j.resume()

			successor, ctx := j.client(), within(t, poll.Limit)
			deleted, err := successor.Delete(ctx, "job/", clientv3.WithPrefix())
			if err != nil {
				t.Fatal(err)
			}
			j.await("the revocation", func() bool {
				lease, err := successor.TimeToLive(ctx, j.lease)
				return err == nil && lease.TTL < 0
			})
			left, err := successor.Get(ctx, "job/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err != nil || left.Count > 0 || deleted.Deleted*int64(tt.bytes) > 33<<20 {
				t.Errorf("the successor deleted %d keys, and then read %v, %v", deleted.Deleted, left, err)
			}
		})
	}
}

func TestDisableAdmission(t *testing.T) {
	j := startStalledJob(t, 100_000, true)
	if n := j.metric(t, waitingWrites); n != 0 {
		t.Errorf("%d writes wait for a turn", n)
	}
}
