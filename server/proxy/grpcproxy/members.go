package grpcproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// members is the bottom layer. It distributes requests round-robin over the healthiest members.
type members struct {
	client pb.KVClient
	latest *latestRevision
	count  func() int // number of members
}

var _ keys = (*members)(nil)

func (m *members) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return readWithRetry(ctx, m, m.client.Range, r)
}

// readWithRetry retries on another member if a member is unavailable, because reads are safe to repeat.
func readWithRetry[Request any, Response interface{ GetHeader() *pb.ResponseHeader }](ctx context.Context, m *members,
	call func(context.Context, Request, ...grpc.CallOption) (Response, error), r Request) (resp Response, err error) {
	for range m.count() + 1 {
		resp, err = call(ctx, r)
		if status.Code(err) != codes.Unavailable || ctx.Err() != nil {
			break
		}
	}
	m.latest.observe(resp.GetHeader())
	return resp, err
}

func (m *members) RangeStream(ctx context.Context, r *pb.RangeRequest, send func(*pb.RangeStreamResponse) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := m.client.RangeStream(ctx, r)
	if err != nil {
		return err
	}
	return relay(stream, func(part *pb.RangeStreamResponse) error {
		m.latest.observe(part.GetRangeResponse().GetHeader())
		return send(part)
	})
}

func (m *members) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	resp, err := m.client.Put(ctx, r)
	m.latest.observe(resp.GetHeader())
	return resp, err
}

func (m *members) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	resp, err := m.client.DeleteRange(ctx, r)
	m.latest.observe(resp.GetHeader())
	return resp, err
}

func (m *members) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	resp, err := m.client.Txn(ctx, r)
	m.latest.observe(resp.GetHeader())
	return resp, err
}

func (m *members) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	resp, err := m.client.Compact(ctx, r)
	m.latest.observe(resp.GetHeader())
	return resp, err
}
