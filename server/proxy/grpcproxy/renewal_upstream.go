package grpcproxy

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/holdfast-db/holdfast/internal/base/ctxtime"
)

// renewalUpstream is the stream to a member that carries all renewals of one caller. It has at most one request per
// lease in flight, and requests that arrive meanwhile share the next one. A client therefore never receives the
// response to a renewal that was sent before its own request, and may count the TTL from that request. The proxy never
// renews a lease on its own, so a lease expires as it would without a proxy.
type renewalUpstream struct {
	hub    *renewalHub
	caller caller
	ctx    context.Context
	cancel context.CancelFunc
	stream reconnectingStream[pb.LeaseKeepAliveRequest, pb.LeaseKeepAliveResponse]

	mu       sync.Mutex
	renewals map[int64]*renewal // in flight, by lease ID
	accepted bool               // a member has accepted the caller's token
	users    int                // number of client streams; guarded by the hub's mutex
}

// renewal is the request in flight for one lease.
type renewal struct {
	current []*renewalStream // receive this request's response
	next    []*renewalStream // asked after this request was sent, and wait for the next one
}

func (r *renewal) all() []*renewalStream { return append(r.current, r.next...) }

func (r *renewal) has(s *renewalStream) bool {
	return slices.Contains(r.current, s) || slices.Contains(r.next, s)
}

// checkToken precedes a client's first renewal. A member's stream outlives its token, so a client that joins an accepted
// stream must first show on a separate stream that the token is still valid.
func (u *renewalUpstream) checkToken(ctx context.Context, lease int64) error {
	u.mu.Lock()
	accepted := u.accepted
	u.mu.Unlock()
	if !accepted || u.caller.token == "" {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for pause := reconnectPauseMin; ; pause = min(2*pause, reconnectPauseMax) { // renewalTimeout ends the client's stream
		_, err := u.renewOnce(ctx, lease)
		if err == nil || !isTransient(err) || !ctxtime.Sleep(ctx, pause) {
			return err
		}
	}
}

// renew requests a renewal of a lease on behalf of a client's stream.
func (u *renewalUpstream) renew(lease int64, s *renewalStream) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if s.leases == nil {
		return
	}
	s.leases[lease] = struct{}{}
	if r := u.renewals[lease]; r != nil {
		r.next = append(r.next, s)
		return
	}
	u.renewals[lease] = &renewal{current: []*renewalStream{s}}
	u.stream.send(&pb.LeaseKeepAliveRequest{ID: lease})
}

func (u *renewalUpstream) forget(s *renewalStream) {
	u.mu.Lock()
	defer u.mu.Unlock()
	gone := func(other *renewalStream) bool { return other == s }
	for lease := range s.leases {
		if r := u.renewals[lease]; r != nil { // keep the renewal: other streams may be waiting for its response
			r.current, r.next = slices.DeleteFunc(r.current, gone), slices.DeleteFunc(r.next, gone)
		}
	}
	s.leases = nil
}

// resume returns a request for each lease that still has waiting streams.
func (u *renewalUpstream) resume() (requests []*pb.LeaseKeepAliveRequest) {
	for lease, r := range u.renewals {
		r.current, r.next = r.all(), nil
		if len(r.current) == 0 {
			delete(u.renewals, lease)
			continue
		}
		requests = append(requests, &pb.LeaseKeepAliveRequest{ID: lease})
	}
	slices.SortFunc(requests, func(a, b *pb.LeaseKeepAliveRequest) int { return cmp.Compare(a.ID, b.ID) })
	return requests
}

func (u *renewalUpstream) receive(resp *pb.LeaseKeepAliveResponse) {
	for _, s := range u.finish(resp.ID) {
		s.push(resp)
	}
}

// finish completes the renewal in flight, and returns the streams that receive its response. If other streams are
// waiting, it sends the next request.
func (u *renewalUpstream) finish(lease int64) []*renewalStream {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.accepted = true
	r := u.renewals[lease]
	if r == nil {
		return nil
	}
	streams := r.current
	if r.current, r.next = r.next, nil; len(r.current) > 0 {
		u.stream.send(&pb.LeaseKeepAliveRequest{ID: lease})
	} else {
		delete(u.renewals, lease)
	}
	for _, s := range streams {
		if !r.has(s) {
			delete(s.leases, lease)
		}
	}
	return streams
}

// failed retries each pending renewal on a separate stream. A member fails the whole stream because of one lease,
// without identifying it, so the other renewals would otherwise fail too.
func (u *renewalUpstream) failed(error) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for lease, r := range u.renewals {
		if streams := r.all(); len(streams) > 0 {
			go u.renewAlone(lease, streams)
		}
	}
	u.renewals = map[int64]*renewal{}
	return true
}

// aloneTimeout limits a renewal on a separate stream.
const aloneTimeout = 10 * time.Second

func (u *renewalUpstream) renewAlone(lease int64, streams []*renewalStream) {
	ctx, cancel := context.WithTimeout(u.ctx, aloneTimeout)
	defer cancel()
	resp, err := u.renewOnce(ctx, lease)
	for _, s := range streams {
		switch {
		case err == nil:
			s.push(resp)
		case isTransient(err):
			u.renew(lease, s)
		default:
			s.fail(err)
		}
	}
}

func (u *renewalUpstream) renewOnce(ctx context.Context, lease int64) (*pb.LeaseKeepAliveResponse, error) {
	stream, err := u.hub.client.LeaseKeepAlive(ctx)
	if err != nil {
		return nil, err
	}
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: lease}) // Recv gets the stream's error
	return stream.Recv()
}
