package load

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/bench/internal/grpcclient"
)

const (
	leaseCalls = "/etcdserverpb.Lease/"
	leaseTTL   = 3600 // seconds; the leases are revoked at the end
)

// renewals is a Sender whose requests renew leases. Each connection has one stream for all renewals.
type renewals struct {
	*Pool
	first   int64 // the first lease's id; the others follow it
	leases  int64
	next    atomic.Int64
	streams []renewalStream
}

// renewalStream matches answers to requests by their order, which the server keeps.
type renewalStream struct {
	mu      sync.Mutex
	stream  *grpcclient.Stream // nil before the first request, and after an error
	waiting []grpcclient.Receiver
}

// Renewals grants leases, and returns a Sender that renews those leases.
func (t *Target) Renewals(ctx context.Context, leases int) (Sender, error) {
	r := &renewals{Pool: t.Pool, first: rand.Int64N(1 << 62), leases: int64(leases), streams: make([]renewalStream, t.Connections())}
	err := r.each(ctx, "LeaseGrant", func(id int64) proto.Message { return &etcdserverpb.LeaseGrantRequest{ID: id, TTL: leaseTTL} })
	if err != nil {
		return nil, errors.Join(err, r.Close(ctx))
	}
	return r, nil
}

// each makes a call for each lease.
func (r *renewals) each(ctx context.Context, method string, request func(id int64) proto.Message) error {
	var next atomic.Int64
	calls := r.Calls(func(buf []byte) (string, []byte) {
		message, err := proto.MarshalOptions{}.MarshalAppend(buf, request(r.first+next.Add(1)-1))
		if err != nil {
			panic(err) // numbers can always be encoded
		}
		return leaseCalls + method, message
	})
	return all(ctx, calls, r.leases)
}

// Close revokes the leases.
func (r *renewals) Close(ctx context.Context) error {
	return r.each(ctx, "LeaseRevoke", func(id int64) proto.Message { return &etcdserverpb.LeaseRevokeRequest{ID: id} })
}

func (r *renewals) Start(connection int, buf []byte, done grpcclient.Receiver) ([]byte, error) {
	id := r.first + r.next.Add(1)%r.leases
	buf = protowire.AppendTag(buf, 1, protowire.VarintType) // LeaseKeepAliveRequest.ID
	buf = protowire.AppendVarint(buf, uint64(id))
	s := &r.streams[connection]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stream == nil {
		stream, err := r.Open(connection, leaseCalls+"LeaseKeepAlive", s)
		if err != nil {
			return buf, err
		}
		s.stream = stream
	}
	if err := s.stream.Send(buf); err != nil {
		s.stream = nil
		return buf, err
	}
	s.waiting = append(s.waiting, done)
	return buf, nil
}

var errLeaseGone = errors.New("the lease has expired")

func (s *renewalStream) Message(m []byte) {
	var outcome error
	if leftTTL(m) <= 0 {
		outcome = errLeaseGone
	}
	s.mu.Lock()
	if len(s.waiting) == 0 { // an answer that nobody asked for
		s.mu.Unlock()
		return
	}
	done := s.waiting[0]
	s.waiting = s.waiting[1:]
	s.mu.Unlock()
	done.End(outcome)
}

// leftTTL is the field of that name in a LeaseKeepAliveResponse; it is absent if the lease doesn't exist.
func leftTTL(m []byte) int64 {
	for len(m) > 0 {
		number, kind, n := protowire.ConsumeTag(m)
		if n < 0 {
			return 0
		}
		m = m[n:]
		if number == 3 && kind == protowire.VarintType {
			ttl, _ := protowire.ConsumeVarint(m)
			return int64(ttl)
		}
		if n = protowire.ConsumeFieldValue(number, kind, m); n < 0 {
			return 0
		}
		m = m[n:]
	}
	return 0
}

func (s *renewalStream) End(err error) {
	s.mu.Lock()
	waiting := s.waiting
	s.stream, s.waiting = nil, nil
	s.mu.Unlock()
	if err == nil {
		err = errStreamEnded
	}
	for _, done := range waiting {
		done.End(err)
	}
}

var errStreamEnded = errors.New("the server closed the stream")
