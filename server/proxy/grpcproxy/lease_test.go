package grpcproxy

import (
	"context"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/holdfast-db/holdfast/internal/test/poll"
	"github.com/holdfast-db/holdfast/server/servertest"
)

// TestRenewals: renewals extend leases, other leases end, and the renewals of all clients use one stream to the member.
func TestRenewals(t *testing.T) {
	const ttl = 60 // seconds; no pause of the process ends such a lease
	member := servertest.Start(t, 1).Addr(0)
	p := startProxy(t, member)
	direct := connect(t, member)
	ctx := testContext(t)
	streams := func() float64 {
		return scrape(t, "http://"+member+"/metrics", `grpc_server_started_total\{grpc_method="LeaseKeepAlive",grpc_service="etcdserverpb.Lease",grpc_type="bidi_stream"\}`)
	}
	before := streams()
	kept := map[clientv3.LeaseID]pb.Lease_LeaseKeepAliveClient{}
	var left []clientv3.LeaseID
	for range 3 {
		c := connect(t, p.Addr())
		lease := must(c.Grant(ctx, ttl))(t).ID
		kept[lease] = renewals(ctx, t, c)
		renew(t, kept[lease], lease, ttl)
		left = append(left, must(c.Grant(ctx, 2))(t).ID)
	}
	for _, lease := range left {
		poll.Until(t, "a lease without renewals to expire", func() bool { return must(direct.TimeToLive(ctx, lease))(t).TTL == -1 })
	}
	// Each kept lease has lost two seconds by now, and a renewal gives them back.
	for lease, s := range kept {
		began := time.Now()
		renew(t, s, lease, ttl)
		got := must(direct.TimeToLive(ctx, lease))(t).TTL // rounded down to a second, on a clock of ticks
		if age := time.Since(began); float64(got) < ttl-1.5-age.Seconds() {
			t.Errorf("lease %x has %d s left, %v after its renewal", lease, got, age)
		}
	}
	if n := streams() - before; n != 1 {
		t.Errorf("%v streams for three clients", n)
	}
}

// renewals opens a stream without the client library, which would hide its end.
func renewals(ctx context.Context, t *testing.T, c *clientv3.Client) pb.Lease_LeaseKeepAliveClient {
	t.Helper()
	return must(pb.NewLeaseClient(c.ActiveConnection()).LeaseKeepAlive(ctx))(t)
}

// renew renews a lease and checks the TTL in the response.
func renew(t *testing.T, s pb.Lease_LeaseKeepAliveClient, lease clientv3.LeaseID, ttl int64) {
	t.Helper()
	if err := s.Send(&pb.LeaseKeepAliveRequest{ID: int64(lease)}); err != nil {
		t.Fatal(err)
	}
	if r := must(s.Recv())(t); r.ID != int64(lease) || r.TTL != ttl {
		t.Fatalf("renewal of lease %x: %v, want TTL %d", lease, r, ttl)
	}
}

// Each request gets a response, even for an unknown lease and after the client has half-closed the stream.
func TestRenewalAnswers(t *testing.T) {
	_, through, _ := startBehindProxy(t)
	ctx := testContext(t)
	lease := int64(must(through.Grant(ctx, 60))(t).ID)
	s := must(pb.NewLeaseClient(through.ActiveConnection()).LeaseKeepAlive(ctx))(t)
	for _, id := range []int64{lease, lease, 4711, lease} {
		if err := s.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.CloseSend(); err != nil {
		t.Fatal(err)
	}
	ttls := map[int64][]int64{}
	err := relay(s, func(r *pb.LeaseKeepAliveResponse) error {
		ttls[r.ID] = append(ttls[r.ID], r.TTL)
		return nil
	})
	if err != nil || len(ttls[lease]) != 3 || len(ttls[4711]) != 1 || ttls[4711][0] != 0 || ttls[lease][2] != 60 {
		t.Errorf("%v, %v", ttls, err)
	}
}

// leaseMember responds to a renewal when the test sends a reply.
type leaseMember struct {
	pb.LeaseClient
	asked chan int64
	reply chan *pb.LeaseKeepAliveResponse
}

type leaseStream struct {
	grpc.ClientStream
	ctx    context.Context
	member *leaseMember
}

func (m *leaseMember) LeaseKeepAlive(ctx context.Context, _ ...grpc.CallOption) (grpc.BidiStreamingClient[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse], error) {
	return &leaseStream{ctx: ctx, member: m}, nil
}

func (s *leaseStream) Send(r *pb.LeaseKeepAliveRequest) error { s.member.asked <- r.ID; return nil }

func (s *leaseStream) Recv() (*pb.LeaseKeepAliveResponse, error) {
	select {
	case r := <-s.member.reply:
		if r == nil {
			return nil, errStopping
		}
		return r, nil
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

// Clients that ask while a renewal is in flight share the next renewal, because the first may have been processed
// before their requests.
func TestLateRenewalGetsNextAnswer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m := &leaseMember{asked: make(chan int64, 10), reply: make(chan *pb.LeaseKeepAliveResponse)}
	h := &renewalHub{ctx: ctx, client: m, upstreams: map[caller]*renewalUpstream{}}
	streams := []*renewalStream{newRenewalStream(), newRenewalStream(), newRenewalStream()}
	u := h.attach(caller{})
	defer h.detach(u, streams[0])
	u.renew(7, streams[0])
	<-m.asked
	u.renew(7, streams[1])
	u.renew(7, streams[2])
	for answer, stream := range [][]*renewalStream{streams[:1], streams[1:]} {
		m.reply <- &pb.LeaseKeepAliveResponse{ID: 7, TTL: int64(answer + 1)}
		for _, s := range stream {
			<-s.ready
			if items, _, err := s.drain(); err != nil || len(items) != 1 || items[0].TTL != int64(answer+1) {
				t.Errorf("answer %d: %v, %v", answer, items, err)
			}
		}
		if answer == 0 {
			<-m.asked
		}
	}
	if n := len(m.asked); n != 0 || len(u.renewals) != 0 {
		t.Errorf("%d more renewals, %v are under way", n, u.renewals)
	}
}

// TestRenewalIsRepeatedAfterBreak: when the stream breaks, the renewal is sent again, once for all clients that have
// asked.
func TestRenewalIsRepeatedAfterBreak(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m := &leaseMember{asked: make(chan int64, 10), reply: make(chan *pb.LeaseKeepAliveResponse)}
	h := &renewalHub{ctx: ctx, client: m, upstreams: map[caller]*renewalUpstream{}}
	one, two := newRenewalStream(), newRenewalStream()
	u := h.attach(caller{})
	defer h.detach(u, one)
	u.renew(7, one)
	<-m.asked
	u.renew(7, two)
	m.reply <- nil // the member is gone
	if got := <-m.asked; got != 7 {
		t.Fatal(got)
	}
	m.reply <- &pb.LeaseKeepAliveResponse{ID: 7, TTL: 3}
	for _, s := range []*renewalStream{one, two} {
		<-s.ready
		if items, _, err := s.drain(); err != nil || len(items) != 1 || items[0].TTL != 3 {
			t.Errorf("%v, %v", items, err)
		}
	}
	if n := len(m.asked); n != 0 {
		t.Errorf("%d more renewals", n)
	}
}

// A pending renewal is not resent if its client has disconnected.
func TestNoRenewalAfterClientLeft(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	m := &leaseMember{asked: make(chan int64, 10), reply: make(chan *pb.LeaseKeepAliveResponse)}
	h := &renewalHub{ctx: ctx, client: m, upstreams: map[caller]*renewalUpstream{}}
	gone, stays := newRenewalStream(), newRenewalStream()
	u := h.attach(caller{})
	h.attach(caller{})
	defer h.detach(u, stays)
	u.renew(7, gone)
	u.renew(8, gone)
	u.renew(8, stays)
	for range 2 {
		<-m.asked
	}
	h.detach(u, gone)
	u.renew(7, gone) // its last request was still in flight
	m.reply <- nil   // the member is gone
	if got := <-m.asked; got != 8 {
		t.Errorf("lease %d was renewed after its client had left", got)
	}
	m.reply <- &pb.LeaseKeepAliveResponse{ID: 8, TTL: 3}
	<-stays.ready
	if n := len(m.asked); n != 0 {
		t.Errorf("%d more renewals", n)
	}
}
