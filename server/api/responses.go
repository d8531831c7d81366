package api

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// A response holds two kinds of memory: a row for each key while it is built (values are shared with the store), and
// its encoding until the client has received it. Clients control the size and the duration, so both kinds count against
// a budget, of which each connection has a share.
//
//	read:   rows ─▶ result ─▶ bytes ─▶ encoded, rows released ─▶ sent, bytes released
//	write:  rows ─▶ bytes, estimated ─▶ proposed, applied ─▶ bytes, corrected ─▶ encoded ─▶ sent
//
// "Too many requests" promises that a request had no effect. A write that finds no memory after it was applied
// therefore fails with "request timed out".

// Responses limits the memory of responses. All interceptors of a member share it.
type Responses struct {
	budget      *budget.Budget
	responseMax int64 // of one response
	waitMax     time.Duration
}

// NewResponses returns a budget of the given size, half for rows and half for encodings. A request fails if its
// connection gets no memory within waitMax. responseMax limits one response; 0 means gRPC's limit of 2 GiB.
func NewResponses(bytes, responseMax int64, waitMax time.Duration) *Responses {
	if responseMax <= 0 {
		responseMax = messageBytesMax
	}
	return &Responses{budget: budget.New(bytes), responseMax: responseMax, waitMax: max(waitMax, 1)}
}

// Held returns how many bytes responses hold now.
func (r *Responses) Held() int64 { return r.budget.Held() }

// Starves reports whether a request has failed since the given time for lack of memory that the connection holds.
func (r *Responses) Starves(conn *budget.Conn, since time.Time) bool {
	return r.budget.Starves(conn, since)
}

func (r *Responses) newReservation(ctx context.Context) *reservation {
	return &reservation{all: r, conn: budget.ConnOf(ctx), asText: leavesAsText(ctx)}
}

type textKey struct{}

// AsText marks a request from the member's JSON gateway, which needs a complete message instead of an encoding.
func AsText(ctx context.Context) context.Context { return context.WithValue(ctx, textKey{}, true) }

// leavesAsText reports whether the response goes to a JSON gateway. The forwarded Accept header is not enough, because
// a client may omit it.
func leavesAsText(ctx context.Context) bool {
	return ctx.Value(textKey{}) != nil || len(metadata.ValueFromIncomingContext(ctx, "grpcgateway-accept")) > 0
}

// Response is a message that holds reserved memory until it is sent. Codec
// encodes it; another sender must call Release.
type Response struct {
	Message     proto.Message
	reservation *reservation
}

// Bytes returns the size of the response's encoding.
func (r *Response) Bytes() int64 {
	switch memory := r.reservation; {
	case memory.pieces != nil:
		return int64(memory.pieces.size)
	case memory.encoding != nil:
		return int64(len(memory.encoding))
	}
	if size, ours := answerSize(r.Message); ours {
		return int64(size)
	}
	return int64(proto.Size(r.Message))
}

// Unwrap returns the message itself, for a sender that calls Release.
func (r *Response) Unwrap() proto.Message {
	r.reservation.noteUnsent()
	return r.Message
}

// Release gives the memory back once the message was sent, or never will be. It
// may be called more than once.
func (r *Response) Release() { r.reservation.Release() }

// Pieces lets the member's own gRPC server send a large list while it is encoded. encode is nil for
// any other response.
func (r *Response) Pieces() (size int, encode func(send func(mem.Buffer) error) error) {
	p := r.reservation.pieces
	if p == nil {
		return 0, nil
	}
	return p.size, func(send func(mem.Buffer) error) error {
		defer r.Release()
		return p.send(send)
	}
}

// marshal encodes the message into a buffer that gives the memory back when it is freed.
func (r *Response) marshal() (mem.BufferSlice, error) {
	if err := r.encode(); err != nil {
		return nil, err
	}
	encoded := r.reservation.encoding
	return r.reservation.hold(&encoded), nil
}

// encode stores the message's encoding in the reservation, unless the encoding is already there.
func (r *Response) encode() (err error) {
	memory := r.reservation
	if memory.encoding != nil {
		return nil
	}
	size, ours := answerSize(r.Message)
	if !ours {
		size = proto.Size(r.Message)
	}
	if memory.encoding, err = appendMarshaled(*memory.newBuffer(size), r.Message, ours); err != nil {
		r.Release()
		return err
	}
	memory.rows.Release()
	return nil
}

// Unary limits unary responses, around the next interceptor.
func (r *Responses) Unary(next grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
		var memory *reservation
		if manyRows(request) {
			memory = r.newReservation(ctx)
			ctx = context.WithValue(ctx, reservationKey{}, memory)
		}
		response, err := next(ctx, request, info, handler)
		if err != nil {
			if memory != nil {
				memory.Release()
			}
			return nil, err
		}
		response, err = r.reserveEncoding(ctx, memory, response)
		if held, ok := response.(*Response); ok && !held.reservation.asText && held.reservation.pieces == nil {
			// Encoding now makes the encoding part of the request's time.
			defer activity.TraceOf(ctx).Time(activity.Work, stopwatch.Start())
			if err := held.encode(); err != nil {
				return nil, status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
			}
		}
		return response, err
	}
}

// reserveEncoding reserves memory for a response's encoding. memory is the request's reservation, or nil. An error
// releases the reservation.
func (r *Responses) reserveEncoding(ctx context.Context, memory *reservation, response any) (any, error) {
	bytes := payload(response)
	if memory == nil {
		if bytes <= min(tinyBytes, r.responseMax) {
			return response, nil
		}
		memory = r.newReservation(ctx)
	}
	if memory.encoding == nil && memory.pieces == nil { // else the method has reserved it
		err := r.checkSize(bytes)
		if err == nil {
			err = memory.reserveBytes(ctx, bytes)
		}
		if err != nil {
			memory.Release()
			return nil, r.withheld(response, err)
		}
	}
	message, ok := response.(proto.Message)
	if !ok {
		panic("api: large response is not a protobuf message")
	}
	return &Response{Message: message, reservation: memory}, nil
}

// withheld returns the error for a response that can't be sent. If the request has written, the error
// must not be one that promises "no effect".
func (r *Responses) withheld(response any, err error) error {
	switch {
	case !wrote(response) || status.Code(err) != codes.ResourceExhausted:
		return err
	case payload(response) > r.responseMax:
		return status.Errorf(codes.Unknown,
			"holdfast: the request was applied, but its response has %d bytes, more than the limit of %d: read the keys instead", payload(response), r.responseMax)
	}
	return rpctypes.ErrGRPCTimeout
}

// Reserve is Unary for the response of a direct request, which has few rows. It calls then synchronously if the
// response is small and memory is available, and otherwise on a new goroutine.
func (r *Responses) Reserve(ctx context.Context, response any, then func(any, error)) {
	bytes := payload(response)
	if bytes <= min(tinyBytes, r.responseMax) {
		then(response, nil)
		return
	}
	if bytes <= min(budget.SmallBytes, r.responseMax) {
		conn := budget.ConnOf(ctx)
		if h, ok := r.budget.TryTake(conn, budget.Bytes, capacity(bytes)); ok {
			both := &struct { // in one allocation
				Response
				memory reservation
			}{memory: reservation{all: r, conn: conn, bytes: h}}
			both.Response = Response{Message: response.(proto.Message), reservation: &both.memory}
			then(&both.Response, nil)
			return
		}
	}
	go func() { then(r.reserveEncoding(ctx, nil, response)) }()
}

// Stream limits the messages of streams, around the next interceptor.
func (r *Responses) Stream(next grpc.StreamServerInterceptor) grpc.StreamServerInterceptor {
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
		s := &countedStream{ServerStream: ss, all: r, ctx: ss.Context(), conn: budget.ConnOf(ss.Context()), kind: budget.StreamKind(info.FullMethod)}
		if s.kind == budget.Events && s.conn != nil {
			defer r.budget.OpenWatch(s.conn)()
		}
		if info.FullMethod == pb.KV_RangeStream_FullMethodName {
			memory := &reservation{all: r, conn: s.conn} // the stream holds the rows, each chunk its own encoding
			defer memory.Release()
			s.ctx = context.WithValue(s.ctx, reservationKey{}, memory)
		}
		return next(srv, s, info, handler)
	}
}

// countedStream reserves memory for the chunks of a range and for watch responses. Other streams
// have one message of a bounded size in flight.
type countedStream struct {
	grpc.ServerStream
	all  *Responses
	conn *budget.Conn
	ctx  context.Context
	kind budget.Kind
}

func (s *countedStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ServerStream.
func (s *countedStream) SendMsg(m any) (err error) {
	switch message := m.(type) {
	case *pb.RangeStreamResponse:
		if m, err = s.all.reserveEncoding(s.ctx, nil, m); err != nil {
			return err
		}
	case *WatchMessage:
		if size := int64(message.Size()); size > tinyBytes {
			if message.held, err = s.all.budget.Take(s.ctx, s.conn, budget.Events, size, 0); err != nil {
				return watchEnd(err)
			}
			message.stream = s
			defer message.held.Release() // unless marshal has taken it over
		}
	}
	if s.conn != nil && !s.conn.OwnServer {
		s.conn.Sending[s.kind].Add(1)
		defer s.conn.Sending[s.kind].Add(-1)
	}
	return s.ServerStream.SendMsg(m)
}
