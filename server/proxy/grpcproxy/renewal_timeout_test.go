package grpcproxy

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// renewingClient is a client's stream at the proxy.
type renewingClient struct {
	grpc.ServerStream
	ctx      context.Context
	requests chan int64
}

func (c *renewingClient) Context() context.Context              { return c.ctx }
func (c *renewingClient) Send(*pb.LeaseKeepAliveResponse) error { return nil }

func (c *renewingClient) Recv() (*pb.LeaseKeepAliveRequest, error) {
	select {
	case id := <-c.requests:
		return &pb.LeaseKeepAliveRequest{ID: id}, nil
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
}

func TestUnansweredRenewalTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		m := &leaseMember{asked: make(chan int64, 10), reply: make(chan *pb.LeaseKeepAliveResponse)}
		h := &renewalHub{ctx: ctx, client: m, upstreams: map[caller]*renewalUpstream{}}
		client := &renewingClient{ctx: ctx, requests: make(chan int64)}
		began := time.Now()
		go func() {
			client.requests <- 7
			m.reply <- &pb.LeaseKeepAliveResponse{ID: <-m.asked, TTL: 100}
		}()
		time.AfterFunc(time.Minute, func() { // an idle stream has no timeout
			client.requests <- 7
			<-m.asked
			m.reply <- nil // the proxy repeats the renewal, and gets no response
		})
		err := h.serve(client)
		if took, want := time.Since(began), time.Minute+renewalTimeout; err != rpctypes.ErrGRPCTimeout || took != want {
			t.Errorf("the stream ended with %v after %v, want etcd's timeout after %v", err, took, want)
		}
	})
}

// The proxy hides a member's failure from a client that joins a shared stream, as it does from the other clients.
func TestTokenCheckOutlastsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &leaseMember{asked: make(chan int64, 10), reply: make(chan *pb.LeaseKeepAliveResponse, 2)}
		u := &renewalUpstream{hub: &renewalHub{client: m}, caller: caller{token: "t"}, accepted: true}
		m.reply <- nil
		m.reply <- &pb.LeaseKeepAliveResponse{ID: 7, TTL: 100}
		if err := u.checkToken(t.Context(), 7); err != nil || len(m.asked) != 2 {
			t.Errorf("%v after %d attempts, want success after 2", err, len(m.asked))
		}
	})
}
