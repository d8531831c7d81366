package server

import (
	"fmt"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// With the feature gate LeaseCheckpoint, a new leader goes on with a lease's
// remaining time; without it the lease starts again. A renewed lease has its
// full time.
func TestLeaseCheckpoints(t *testing.T) {
	t.Parallel()
	for _, gate := range []bool{false, true} {
		t.Run(fmt.Sprint("gate ", gate), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, func(cfg *Config) {
				cfg.Seams.LeaseCheckpoints = 200 * time.Millisecond
				if gate {
					cfg.FeatureGates = "LeaseCheckpoint=true,LeaseCheckpointPersist=true"
				}
			})
			cli := c.client()
			ctx := within(t, 60*time.Second)
			granted := time.Now()
			lost, err := cli.Grant(ctx, 100)
			if err != nil {
				t.Fatal(err)
			}
			renewed, err := cli.Grant(ctx, 100)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second) // uses up a part of the TTL
			renewal := time.Now()
			if r, err := cli.KeepAliveOnce(ctx, renewed.ID); err != nil || r.TTL != 100 {
				t.Fatalf("%v, %v", r, err)
			}
			leader := c.leader()
			if err := c.members[leader].Stop(); err != nil {
				t.Fatal(err)
			}
			rest := c.client((leader+1)%3, (leader+2)%3)
			ttl := func(id clientv3.LeaseID) int64 {
				r, err := rest.TimeToLive(ctx, id)
				if err != nil {
					t.Fatal(err)
				}
				return r.TTL
			}
			// The least that remains of a TTL that began after a given time. A new leader adds an election timeout.
			left := func(since time.Time) int64 { return 99 - int64(time.Since(since)/time.Second) }
			if got := ttl(lost.ID); got < left(granted) || gate && got > 98 || !gate && got < left(renewal) {
				t.Errorf("gate %t: %d s", gate, got)
			}
			if got := ttl(renewed.ID); got < left(renewal) {
				t.Errorf("gate %t: renewed: %d s", gate, got)
			}
		})
	}
}
