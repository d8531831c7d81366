package rpc

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// call is one gRPC call. It implements grpc.ServerStream for streaming handlers, and backs the
// grpc.ServerTransportStream in every handler's context.
//
// If the method takes a single request, the handler's goroutine starts only after the client has sent the message and
// half-closed the stream. An incomplete request therefore costs only its buffer.
type call struct {
	stream
	method *method
	header callHeader

	// Guarded by conn.mu.
	part     assembler
	first    [1]message // initial backing array of messages
	messages []message
	bytes    int           // total cost of messages
	problem  error         // the client's error; RecvMsg returns it after the queued messages
	arrived  chan struct{} // wakes RecvMsg when messages, problem or ended change
	waits    bool          // RecvMsg is blocked on arrived
	taker    func() bool   // see TakeDirectly; may be nil

	// Response metadata set by the handler.
	responseHeader, responseTrailer metadata.MD
	headerSent                      bool
	inMessage                       bool      // a message is only partly queued (pieces.go)
	sentAt                          time.Time // when the stream's last message was sent

	// Embedded to avoid allocations.
	received [1]mem.Buffer // for decode
	last     response      // the response of a unary method
}

var _ grpc.ServerStream = (*call)(nil)

// openCall starts a gRPC call. Like all frame handlers, it runs on the reader with conn.mu held.
func (c *conn) openCall(f *http2.MetaHeadersFrame, h *header, subtype string) error {
	k := calls.Get().(*call)
	k.messages = k.first[:0]
	k.request, k.length = k, h.length
	if h.method != http.MethodPost {
		c.refuse(f, http.StatusMethodNotAllowed, status.Newf(codes.Internal, "gRPC requires the method POST, not %s", h.method))
		return nil
	}
	c.add(&k.stream, f)
	var unknown *status.Status
	var err error
	if k.method, unknown = c.server.find(h.path); unknown != nil {
		return k.refuse(unknown.Err(), f.StreamEnded())
	}
	if known, ok := c.headers.find(h); ok {
		k.header = known
	} else {
		if k.header, err = readCallHeader(h, subtype); err != nil {
			return k.refuse(err, f.StreamEnded())
		}
		k.header.ctx = metadata.NewIncomingContext(c.ctx, k.header.metadata)
		k.header.memo = new(any)
		c.headers.keep(h, k.header)
	}
	if name := k.header.encoding; k.compresses() && encoding.GetCompressor(name) == nil {
		return k.refuse(status.Errorf(codes.Unimplemented, "grpc: Decompressor is not installed for grpc-encoding %q", name), f.StreamEnded())
	}
	if !k.header.deadline.IsZero() {
		c.sweepBy(k.header.deadline)
	}
	if k.method.manyRequests() {
		k.arrived = make(chan struct{}, 1)
		k.start()
	}
	if f.StreamEnded() {
		return k.receive(nil, true)
	}
	return nil
}

// refuse fails a call without running its handler.
func (k *call) refuse(err error, ended bool) error {
	k.ended = ended
	k.conclude(nil, err)
	return nil
}

// take implements request.
func (k *call) take(data []byte, last bool) error {
	for len(data) > 0 && k.problem == nil {
		var m message
		var whole bool
		data, m, whole, k.problem = k.part.take(data, k.conn.server.MessageBytesMax)
		if whole {
			k.messages = append(k.messages, m)
			k.bytes += m.cost()
		}
	}
	if last && k.part.begun() && k.problem == nil {
		k.problem = status.Error(codes.Internal, io.ErrUnexpectedEOF.Error())
	}
	switch {
	case !k.method.manyRequests():
		return k.takeOnly(last)
	case k.takesDirectly(last):
		k.conn.whole = k
	default:
		k.wakeReceiver()
	}
	return nil
}

// takeOnly handles request data for a method that takes a single message. Once the request is complete, it starts the
// handler or prepares a direct call.
func (k *call) takeOnly(last bool) error {
	switch {
	case k.problem != nil:
		return k.refuse(k.problem, last)
	case len(k.messages) > 1:
		return k.refuse(status.Error(codes.Internal, "cardinality violation: received multiple request messages for non-client-streaming RPC"), last)
	case last && len(k.messages) == 0:
		return k.refuse(status.Error(codes.Internal, "cardinality violation: received no request message from non-client-streaming RPC"), last)
	case last && k.header.expired():
		return k.refuse(errDeadline, last)
	case last && k.startsDirectly():
		k.prepare()
	case last:
		k.start()
	}
	return nil
}

// unread implements request.
func (k *call) unread() int { return k.bytes }

// path implements request.
func (k *call) path() string { return k.method.path }

func (k *call) wakeReceiver() {
	if k.waits {
		k.waits = false
		select {
		case k.arrived <- struct{}{}:
		default: // a token remains from a RecvMsg whose context ended
		}
	}
}

// start runs the handler on a new goroutine.
func (k *call) start() {
	ctx, cancel := k.header.ctx, context.CancelFunc(nil)
	if k.header.deadline.IsZero() {
		ctx, cancel = context.WithCancel(ctx)
	} else {
		ctx, cancel = context.WithDeadline(ctx, k.header.deadline)
	}
	k.ctx, k.cancel = grpc.NewContextWithServerTransportStream(ctx, (*transportStream)(k)), cancel
	k.handling = true
	k.conn.handlers.Add(1)
	go k.run()
}

func (k *call) run() {
	growStack()
	defer k.handled()
	end := k.beginStats()
	response, err := k.handle()
	k.conn.handlers.Add(-1)
	k.conn.mu.Lock()
	k.conclude(response, err)
	k.conn.mu.Unlock()
	k.conn.flush()
	end(err)
}

// growStack grows the goroutine's stack to the size that handlers need, while the stack is nearly empty and cheap to
// copy. Otherwise the stack would grow several times, deep inside the handler.
//
//go:noinline
func growStack() (last byte) {
	var frame [handlerStackBytes]byte
	return frame[len(os.Args)%len(frame)] // the variable index keeps the compiler from removing the array
}

const handlerStackBytes = 6 << 10

// handle calls the method's handler. It returns a unary response already encoded, because another goroutine may modify
// the message after the handler returns. A streaming handler sends its own responses, so the result is nil.
func (k *call) handle() (*response, error) {
	server, m := k.conn.server, k.method
	if m.unary != nil {
		response, err := m.unary.Handler(m.service, k.ctx, k.RecvMsg, server.Unary)
		if err != nil {
			return nil, err
		}
		if p, ok := response.(Piecewise); ok {
			if size, encode := p.Pieces(); encode != nil {
				return nil, k.sendPieces(size, encode)
			}
		}
		return k.encodeCounted(response)
	}
	if server.Stream == nil {
		return nil, m.stream.Handler(m.service, k)
	}
	info := &grpc.StreamServerInfo{FullMethod: m.path, IsClientStream: m.stream.ClientStreams, IsServerStream: m.stream.ServerStreams}
	return nil, server.Stream(m.service, k, info, m.stream.Handler)
}

// conclude ends the call: it sends last, if not nil, and the status for err.
func (k *call) conclude(last *response, err error) {
	for _, m := range k.messages {
		m.free()
	}
	k.messages = nil
	if last != nil {
		k.sendHeader()
		k.sendMessage(last)
	}
	fields := succeeded
	if err != nil {
		fields = statusFields(statusOf(err))
	}
	if len(k.responseTrailer) > 0 {
		fields = appendMetadata(slices.Clip(fields), k.responseTrailer)
	}
	if !k.headerSent && len(k.responseHeader) == 0 {
		fields = append(k.firstFields(), fields...) // a Trailers-Only response
	} else {
		k.sendHeader()
	}
	k.finish(fields)
}

// Context implements grpc.ServerStream.
func (k *call) Context() context.Context { return k.ctx }

// RecvMsg implements grpc.ServerStream. It blocks until the client's next message arrives.
func (k *call) RecvMsg(into any) error {
	for {
		m, ok, err := k.nextMessage()
		if ok {
			if k.method.manyRequests() {
				k.conn.flushSoon() // the client may be waiting for the window update
			}
			return k.spoiledBy(k.decodeCounted(m, into))
		}
		if err != nil {
			return err
		}
		select {
		case <-k.arrived:
		case <-k.ctx.Done():
			return status.FromContextError(k.ctx.Err()).Err()
		}
	}
}

// nextMessage returns the next queued message, or the error that ended the request stream. If there is neither yet, it
// sets waits and returns false and nil.
func (k *call) nextMessage() (m message, ok bool, err error) {
	c := k.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case k.timedOut:
		return m, false, errDeadline
	case len(k.messages) > 0:
		m = k.messages[0]
		k.messages[0] = message{}
		k.messages = k.messages[1:]
		k.bytes -= m.cost()
		k.refillWindow()
		return m, true, nil
	case k.problem != nil:
		return m, false, k.problem
	case k.ended:
		return m, false, io.EOF
	case k.finished || k.closed:
		return m, false, status.FromContextError(context.Canceled).Err()
	}
	k.waits = true
	return m, false, nil
}

// spoiledBy records a decoding error, after which further request data is discarded. It returns err.
func (k *call) spoiledBy(err error) error {
	if err != nil {
		k.conn.mu.Lock()
		k.problem = cmp.Or(k.problem, err)
		k.conn.mu.Unlock()
	}
	return err
}

// Part is a stream message that encodes itself, with the same result as the server's codec. It is appended directly to
// the outgoing frames, without an intermediate buffer.
type Part interface {
	// Size returns an upper bound of the bytes that Append appends.
	Size() int
	Append(to []byte) []byte
	// More reports whether another message follows immediately, so that both can share a write.
	More() bool
}

// SendMsg implements grpc.ServerStream. It blocks while more than queuedMax bytes of the stream are queued.
func (k *call) SendMsg(m any) error {
	if p, ok := m.(Part); ok {
		if sent, due := k.appendPart(p); sent {
			if due {
				k.conn.flush()
			}
			return status.FromContextError(k.ctx.Err()).Err()
		}
	}
	data, err := k.encodeCounted(m)
	if err != nil {
		return err
	}
	k.conn.mu.Lock()
	k.sendHeader()
	k.sendMessage(data)
	now := time.Now()
	many := now.Sub(k.sentAt) < sentTogether
	k.sentAt = now
	k.conn.mu.Unlock()
	if many {
		k.conn.flushSoon() // further messages accumulate during the write
	} else {
		k.conn.flush()
	}
	return status.FromContextError(k.awaitSent()).Err()
}

// sentTogether is the longest interval between a stream's messages at which they are batched into one write.
const sentTogether = 100 * time.Microsecond

// appendPart encodes m directly into a DATA frame, if the frame can be sent immediately. due reports whether the caller
// should flush now instead of waiting for further messages.
func (k *call) appendPart(m Part) (sent, due bool) {
	c, sizeMax := k.conn, prefixBytes+m.Size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.server.Stats != nil || k.compresses() || !k.fits(sizeMax) {
		return false, false
	}
	k.appendMessage(m.Append)
	return true, !c.writing && (!m.More() || len(c.ready) >= readyMax)
}

// appendMessage encodes a message directly into a DATA frame. The caller has checked that the message fits.
func (k *call) appendMessage(encode func(to []byte) []byte) {
	c := k.conn
	k.sendHeader()
	c.beginData(k.id, 0, false)
	from := len(c.ready)
	c.ready = encode(append(c.ready, make([]byte, prefixBytes)...))
	size := len(c.ready) - from
	binary.BigEndian.PutUint32(c.ready[from+1:], uint32(size-prefixBytes))
	c.endData(from, size)
	k.spend(size)
}

// sendMessage appends a message as a single DATA frame, or queues it if it cannot be sent immediately.
func (k *call) sendMessage(r *response) {
	if !k.sendAtOnce(r.prefix[:], r.body) {
		k.enqueue(append(mem.BufferSlice{mem.SliceBuffer(r.prefix[:])}, r.body...))
	}
}

// SetHeader implements grpc.ServerStream.
func (k *call) SetHeader(md metadata.MD) error {
	k.conn.mu.Lock()
	defer k.conn.mu.Unlock()
	if k.headerSent {
		return errHeaderSent
	}
	k.responseHeader = metadata.Join(k.responseHeader, md)
	return nil
}

// SendHeader implements grpc.ServerStream.
func (k *call) SendHeader(md metadata.MD) error {
	if err := k.SetHeader(md); err != nil {
		return err
	}
	k.conn.mu.Lock()
	k.sendHeader()
	k.conn.mu.Unlock()
	k.conn.flush()
	return nil
}

// SetTrailer implements grpc.ServerStream.
func (k *call) SetTrailer(md metadata.MD) {
	k.conn.mu.Lock()
	defer k.conn.mu.Unlock()
	k.responseTrailer = metadata.Join(k.responseTrailer, md)
}

var errHeaderSent = errors.New("rpc: the response header was already sent")

// sendHeader sends the response headers, unless they were already sent.
func (k *call) sendHeader() {
	if k.headerSent {
		return
	}
	k.headerSent = true
	fields := k.firstFields()
	if k.compresses() {
		fields = append(fields, hpack.HeaderField{Name: "grpc-encoding", Value: k.header.encoding})
	}
	k.respond(appendMetadata(fields, k.responseHeader), false)
}

// plainHeader holds the response headers of nearly every call.
var plainHeader = []hpack.HeaderField{{Name: ":status", Value: "200"}, {Name: "content-type", Value: grpcType}}

func (k *call) firstFields() []hpack.HeaderField {
	if k.header.subtype == "" {
		return slices.Clip(plainHeader)
	}
	return []hpack.HeaderField{plainHeader[0], {Name: "content-type", Value: grpcType + "+" + k.header.subtype}}
}

// transportStream is the grpc.ServerTransportStream in a handler's context, which grpc.SetHeader, grpc.SendHeader,
// grpc.SetTrailer and grpc.Method use.
type transportStream call

var _ grpc.ServerTransportStream = (*transportStream)(nil)

func (t *transportStream) Method() string                  { return t.method.path }
func (t *transportStream) SetHeader(md metadata.MD) error  { return (*call)(t).SetHeader(md) }
func (t *transportStream) SendHeader(md metadata.MD) error { return (*call)(t).SendHeader(md) }
func (t *transportStream) SetTrailer(md metadata.MD) error {
	(*call)(t).SetTrailer(md)
	return nil
}
