package rpc

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	testpb "google.golang.org/grpc/interop/grpc_testing"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// testService responds as each request specifies.
type testService struct {
	testpb.UnimplementedTestServiceServer
}

const (
	echoHeader  = "x-echo"
	echoTrailer = "x-echo-bin"
)

// echo sends the metadata of two fields back, one as header and one as trailer.
func echo(ctx context.Context) error {
	md, _ := metadata.FromIncomingContext(ctx)
	if v := md.Get(echoHeader); len(v) > 0 {
		if err := grpc.SetHeader(ctx, metadata.Pairs(echoHeader, v[0])); err != nil {
			return err
		}
	}
	if v := md.Get(echoTrailer); len(v) > 0 {
		return grpc.SetTrailer(ctx, metadata.Pairs(echoTrailer, v[0]))
	}
	return nil
}

// EmptyCall waits for its deadline.
func (*testService) EmptyCall(ctx context.Context, _ *testpb.Empty) (*testpb.Empty, error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(10 * time.Second):
		return nil, errors.New("no deadline")
	}
}

// UnaryCall returns a payload of the requested size, or the requested status.
func (*testService) UnaryCall(ctx context.Context, r *testpb.SimpleRequest) (*testpb.SimpleResponse, error) {
	if err := echo(ctx); err != nil {
		return nil, err
	}
	if want := r.GetResponseStatus(); want != nil {
		st, err := status.New(codes.Code(want.Code), want.Message).WithDetails(&testpb.Payload{Body: []byte("detail")})
		if err != nil {
			return nil, err
		}
		return nil, st.Err()
	}
	from, ok := peer.FromContext(ctx)
	if !ok {
		return nil, errors.New("no peer")
	}
	method, _ := grpc.Method(ctx)
	return &testpb.SimpleResponse{Payload: payload(r.ResponseSize), Username: from.Addr.String(), OauthScope: method}, nil
}

// payloadPattern is one period of a payload. Under the race detector, a copy is much faster than a loop over bytes.
var payloadPattern = func() (period [7 * 256]byte) {
	for i := range period {
		period[i] = byte(i / 7)
	}
	return period
}()

func payload(size int32) *testpb.Payload {
	b := make([]byte, size)
	for done := 0; done < len(b); {
		done += copy(b[done:], payloadPattern[:])
	}
	return &testpb.Payload{Body: b}
}

// StreamingOutputCall sends several messages for one request. Every second message is a Part.
func (*testService) StreamingOutputCall(r *testpb.StreamingOutputCallRequest, s grpc.ServerStreamingServer[testpb.StreamingOutputCallResponse]) error {
	for i, p := range r.ResponseParameters {
		response := &testpb.StreamingOutputCallResponse{Payload: payload(p.Size)}
		var m any = response
		if i%2 == 1 {
			m = &part{response, i+1 < len(r.ResponseParameters)}
		}
		if err := s.SendMsg(m); err != nil {
			return err
		}
	}
	return nil
}

// part is a Part.
type part struct {
	proto.Message
	more bool
}

func (p *part) Size() int  { return proto.Size(p.Message) + 10 }
func (p *part) More() bool { return p.more }

func (p *part) Append(to []byte) []byte {
	to, err := proto.MarshalOptions{}.MarshalAppend(to, p.Message)
	if err != nil {
		panic(err) // the message has no strings that could be invalid
	}
	return to
}

// partCodec encodes each part, too.
type partCodec struct{ encoding.CodecV2 }

func (c partCodec) Marshal(m any) (mem.BufferSlice, error) {
	if p, ok := m.(*part); ok {
		m = p.Message
	}
	return c.CodecV2.Marshal(m)
}

// Size and Append implement Appender.
func (partCodec) Size(m any) (int, bool) {
	response, ok := m.(*testpb.SimpleResponse)
	return proto.Size(response), ok
}

func (partCodec) Append(to []byte, m any) []byte {
	return (&part{Message: m.(proto.Message)}).Append(to)
}

// StreamingInputCall sums the sizes of the received payloads.
func (*testService) StreamingInputCall(s grpc.ClientStreamingServer[testpb.StreamingInputCallRequest, testpb.StreamingInputCallResponse]) error {
	var total int32
	for {
		r, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return s.SendAndClose(&testpb.StreamingInputCallResponse{AggregatedPayloadSize: total})
		}
		if err != nil {
			return err
		}
		total += int32(len(r.GetPayload().GetBody()))
	}
}

// FullDuplexCall responds to each message as it arrives.
func (*testService) FullDuplexCall(s grpc.BidiStreamingServer[testpb.StreamingOutputCallRequest, testpb.StreamingOutputCallResponse]) error {
	if err := echo(s.Context()); err != nil {
		return err
	}
	for {
		r, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		for _, p := range r.ResponseParameters {
			if err := s.Send(&testpb.StreamingOutputCallResponse{Payload: payload(p.Size)}); err != nil {
				return err
			}
		}
	}
}
