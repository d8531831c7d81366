package compat

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	"github.com/holdfast-db/holdfast/server/api/v3lockpb"
)

// A call that waits at a member of release 0.3 or 0.4 doesn't signal that it relies on its key. A current member must
// keep the key when it abandons a call with the same lease.
func TestLockWaiterAtReleasedMember(t *testing.T) {
	forEachRelease(t, proc.Releases[2:4], func(t *testing.T, cluster *proc.Cluster, _ string) {
		current := cluster.Members[0]
		restartWith(t, current, serverBinary)
		released := connect(t, cluster.Members[1].ClientURL, "", "")
		lock := func(ctx context.Context, client *clientv3.Client, lease int64) error {
			_, err := v3lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, &v3lockpb.LockRequest{Name: []byte("l"), Lease: lease})
			return err
		}
		awaitVersion := func(version int64) {
			poll.Until(t, "a version of the waiter's key", func() bool {
				r, err := released.Get(t.Context(), "l/2")
				return err == nil && len(r.Kvs) == 1 && r.Kvs[0].Version == version
			})
		}
		for _, id := range []int64{1, 2} {
			_, err := pb.NewLeaseClient(released.ActiveConnection()).LeaseGrant(t.Context(), &pb.LeaseGrantRequest{ID: id, TTL: 600})
			must(t, err)
		}
		must(t, lock(t.Context(), released, 1))
		waiter := make(chan error, 1)
		go func() { waiter <- lock(t.Context(), released, 2) }()
		awaitVersion(1)

		ctx, cancel := context.WithCancel(t.Context())
		go lock(ctx, connect(t, current.ClientURL, "", ""), 2)
		awaitVersion(3)
		cancel()
		awaitVersion(4)
		stop(t, current) // waits for the clean-up

		eventually(t, func(ctx context.Context) error {
			_, err := released.Delete(ctx, "l/1")
			return err
		})
		must(t, <-waiter)
	})
}
