package gateway

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Conn is a client's connection to services in the same process, which are
// registered with it. Calls run on the caller's goroutine, streams on one more.
// It is a grpc.ServiceRegistrar and a grpc.ClientConnInterface: register all
// services before the first call. The interceptors are those of the gRPC
// server; none may be nil.
type Conn struct {
	Unary  grpc.UnaryServerInterceptor
	Stream grpc.StreamServerInterceptor
	// Codec encodes replies that are not protobuf messages.
	Codec encoding.CodecV2
	// RequestBytesMax limits the size of an encoded request, as gRPC does.
	RequestBytesMax int

	unary  map[string]unaryMethod
	stream map[string]streamMethod
}

type unaryMethod struct {
	service any
	desc    *grpc.MethodDesc
}

type streamMethod struct {
	service any
	desc    *grpc.StreamDesc
}

var (
	_ grpc.ServiceRegistrar    = (*Conn)(nil)
	_ grpc.ClientConnInterface = (*Conn)(nil)
)

// RegisterService implements grpc.ServiceRegistrar.
func (c *Conn) RegisterService(desc *grpc.ServiceDesc, service any) {
	if c.unary == nil {
		c.unary, c.stream = map[string]unaryMethod{}, map[string]streamMethod{}
	}
	for i := range desc.Methods {
		m := &desc.Methods[i]
		c.unary["/"+desc.ServiceName+"/"+m.MethodName] = unaryMethod{service, m}
	}
	for i := range desc.Streams {
		m := &desc.Streams[i]
		c.stream["/"+desc.ServiceName+"/"+m.StreamName] = streamMethod{service, m}
	}
}

// Invoke implements grpc.ClientConnInterface. args and reply are protobuf
// messages. Of the options only those that read headers have an effect.
func (c *Conn) Invoke(ctx context.Context, method string, args, reply any, options ...grpc.CallOption) error {
	m, ok := c.unary[method]
	if !ok {
		return unknownMethod(method)
	}
	for _, o := range options {
		if h, ok := o.(grpc.HeaderCallOption); ok {
			*h.HeaderAddr = headers()
		}
	}
	request := args.(proto.Message)
	if err := c.checkSize(request); err != nil {
		return err
	}
	decode := func(v any) error {
		proto.Merge(v.(proto.Message), request)
		return nil
	}
	ctx = grpc.NewContextWithServerTransportStream(incoming(ctx), ignoredHeader{method})
	answer, err := m.desc.Handler(m.service, ctx, decode, c.Unary)
	if err != nil {
		return statusOf(err)
	}
	if h, ok := answer.(Held); ok {
		holdUntilSent(ctx, h)
		answer = h.Unwrap()
	}
	return c.deliver(answer, reply)
}

func (c *Conn) checkSize(request proto.Message) error {
	if size := proto.Size(request); size > c.RequestBytesMax {
		return status.Errorf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", size, c.RequestBytesMax)
	}
	return nil
}

// deliver copies a handler's message into the caller's: neither may see later
// changes by the other.
func (c *Conn) deliver(from, to any) error {
	target := to.(proto.Message)
	proto.Reset(target)
	switch m := from.(type) {
	case proto.Message:
		proto.Merge(target, m)
		return nil
	case encoded:
		return proto.Unmarshal(m, target)
	}
	wire, err := c.encode(from)
	if err != nil {
		return err
	}
	defer wire.Free()
	return proto.Unmarshal(wire.Materialize(), target)
}

// encoded is a message that has encoded itself.
type encoded []byte

func (c *Conn) encode(m any) (mem.BufferSlice, error) {
	wire, err := c.Codec.Marshal(m)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
	}
	return wire, nil
}

// incoming turns a client's context into a server's: the outgoing metadata becomes the incoming metadata.
func incoming(ctx context.Context) context.Context {
	md, _ := metadata.FromOutgoingContext(ctx)
	return metadata.NewIncomingContext(ctx, md)
}

func unknownMethod(method string) error {
	return status.Errorf(codes.Unimplemented, "unknown method %s", method)
}

// statusOf returns the error that a client would get over the network.
func statusOf(err error) error {
	if st, ok := status.FromError(err); ok {
		return st.Err()
	}
	return status.FromContextError(err).Err()
}

// headers returns the headers that every gRPC reply has. The gateway passes
// them on.
func headers() metadata.MD { return metadata.Pairs("content-type", "application/grpc") }

// ignoredHeader takes the headers that handlers set; the gateway doesn't use
// them.
type ignoredHeader struct{ method string }

func (h ignoredHeader) Method() string             { return h.method }
func (ignoredHeader) SetHeader(metadata.MD) error  { return nil }
func (ignoredHeader) SendHeader(metadata.MD) error { return nil }
func (ignoredHeader) SetTrailer(metadata.MD) error { return nil }
