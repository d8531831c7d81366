package server

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/test/poll"
)

// A client that sends renewals and reads no answers is held back, without harm to its other
// requests. When it reads, it gets an answer to each, in their order; so it does on every member.
func TestRenewalsOfSlowReader(t *testing.T) {
	underBothServers(t, func(t *testing.T, server func(*Config)) {
		c := newCluster(t, 3, server)
		cli := c.client(c.leader())
		follower := c.client((c.leader() + 1) % 3)
		ctx := within(t, 60*time.Second)
		lease, err := cli.Grant(ctx, 60)
		if err != nil {
			t.Fatal(err)
		}
		for _, cli := range []*clientv3.Client{cli, follower} {
			stream, err := pb.NewLeaseClient(cli.ActiveConnection()).LeaseKeepAlive(ctx)
			if err != nil {
				t.Fatal(err)
			}
			sent := make(chan int64)
			stop := make(chan struct{})
			var renewals atomic.Int64
			go func() {
				n := int64(0)
				for ; ; n++ {
					select {
					case <-stop:
						_ = stream.CloseSend()
						sent <- n
						return
					default:
					}
					id := n + 1 // there is no such lease
					if n%2 == 0 {
						id = int64(lease.ID)
					}
					if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil {
						t.Errorf("renewal %d: %v", n, err)
						sent <- n
						return
					}
					renewals.Add(1)
				}
			}()
			time.Sleep(time.Second) // unread responses pile up; a longer wait only makes the test stricter
			poll.Until(t, "2000 renewals", func() bool { return renewals.Load() >= 2000 })
			if _, err := cli.Put(ctx, "k", "v"); err != nil {
				t.Errorf("another request on the connection: %v", err)
			}
			close(stop)
			got := int64(0)
			for ; ; got++ {
				r, err := stream.Recv()
				if errors.Is(err, io.EOF) {
					break
				}
				if err != nil {
					t.Fatalf("after %d answers: %v", got, err)
				}
				if got%2 == 0 && (r.ID != int64(lease.ID) || r.TTL != 60) || got%2 == 1 && (r.ID != got+1 || r.TTL != 0) {
					t.Fatalf("answer %d: %v", got, r)
				}
			}
			if n := <-sent; n != got {
				t.Errorf("%d answers to %d renewals", got, n)
			}
		}
	})
}

// A stream that ends while renewals are under way takes nothing with it.
func TestRenewalStreamsEnd(t *testing.T) {
	c := newCluster(t, 1)
	cli := c.client()
	ctx := within(t, 60*time.Second)
	lease, err := cli.Grant(ctx, 60)
	if err != nil {
		t.Fatal(err)
	}
	leases := pb.NewLeaseClient(cli.ActiveConnection())
	renew := &pb.LeaseKeepAliveRequest{ID: int64(lease.ID)}
	for i := range 200 {
		streamCtx, leave := context.WithCancel(ctx)
		stream, err := leases.LeaseKeepAlive(streamCtx)
		if err != nil {
			t.Fatal(err)
		}
		for range i % 7 {
			if err := stream.Send(renew); err != nil {
				t.Fatal(err)
			}
			if i%2 == 0 {
				if r, err := stream.Recv(); err != nil || r.TTL != 60 {
					t.Fatalf("%v, %v", r, err)
				}
			}
		}
		leave()
	}
	if r, err := cli.KeepAliveOnce(ctx, lease.ID); err != nil || r.TTL != 60 {
		t.Errorf("%v, %v", r, err)
	}
}
