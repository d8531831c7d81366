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

// call is one call of a method. To a handler it is the grpc.ServerStream, or what stands
// behind its context.
//
// A method that takes one message gets a goroutine when that message is there and the
// client has sent all; so a request that never becomes whole costs its bytes only.
type call struct {
	stream
	method *method
	header callHeader

	// Guarded by conn.mu.
	part     assembler
	first    [1]message // where messages begins
	messages []message
	bytes    int           // that messages cost
	problem  error         // what the client has done wrong, after messages
	arrived  chan struct{} // a token when messages, problem or ended have changed while RecvMsg waited
	waits    bool          // RecvMsg waits for that token
	taker    func() bool   // see TakeDirectly; nil: none

	// What the handler wants to send beside its messages.
	responseHeader, responseTrailer metadata.MD
	headerSent                      bool
	inMessage                       bool      // a part of a message was sent, and the rest is not queued yet (pieces.go)
	sentAt                          time.Time // the last message of a stream

	// Memory that saves allocations.
	received [1]mem.Buffer // for decode
	last     response      // the only one of a unary method
}

var _ grpc.ServerStream = (*call)(nil)

// openCall begins a call. conn.mu is held, as in all that the reader calls.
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

// refuse answers a call whose handler doesn't run.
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

// takeOnly is for methods that take one message.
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
		default: // a call of RecvMsg has left it there when the context ended
		}
	}
}

// start runs the handler.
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

// growStack gives a goroutine the stack that handlers need, while there is nothing on it that
// would have to be copied. Otherwise it grows in several steps, each deeper inside a handler.
//
//go:noinline
func growStack() (last byte) {
	var frame [handlerStackBytes]byte
	return frame[len(os.Args)%len(frame)] // a place that the compiler doesn't know
}

const handlerStackBytes = 6 << 10

// handle calls the method. Its response is encoded, because another goroutine may
// change the message once the handler has returned; a stream has sent its own.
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

// conclude sends the last message, if there is one, and the status.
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
		fields = append(k.firstFields(), fields...) // header and trailer in one
	} else {
		k.sendHeader()
	}
	k.finish(fields)
}

// Context implements grpc.ServerStream.
func (k *call) Context() context.Context { return k.ctx }

// RecvMsg implements grpc.ServerStream: it waits for the client's next message.
func (k *call) RecvMsg(into any) error {
	for {
		m, ok, err := k.nextMessage()
		if ok {
			if k.method.manyRequests() {
				k.conn.flushSoon() // the client may wait for the window that this has opened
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

// nextMessage returns the next message, or the error that has come after the last; both
// may be missing yet.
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

// spoiledBy notes an error after which the client's messages don't count any more.
func (k *call) spoiledBy(err error) error {
	if err != nil {
		k.conn.mu.Lock()
		k.problem = cmp.Or(k.problem, err)
		k.conn.mu.Unlock()
	}
	return err
}

// Part is a message of a stream that encodes itself, as the server's codec would. It needs no memory
// but that of the frames that wait for the socket.
type Part interface {
	// Size is no less than what Append appends.
	Size() int
	Append(to []byte) []byte
	// More reports that the handler sends another message at once: they share a write.
	More() bool
}

// SendMsg implements grpc.ServerStream. It returns when little of the stream waits for
// the client.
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
		k.conn.flushSoon() // the next ones gather while the writer writes
	} else {
		k.conn.flush()
	}
	return status.FromContextError(k.awaitSent()).Err()
}

// sentTogether is the longest time between messages of a stream that share writes.
const sentTogether = 100 * time.Microsecond

// appendPart puts a message into a frame of its own, unless something keeps it from leaving now. due:
// the frames shouldn't wait for more.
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

// sendMessage puts a message into a frame of its own, or queues it if that isn't possible.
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

// sendHeader sends the response's header, once.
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

// plainHeader begins nearly every response.
var plainHeader = []hpack.HeaderField{{Name: ":status", Value: "200"}, {Name: "content-type", Value: grpcType}}

func (k *call) firstFields() []hpack.HeaderField {
	if k.header.subtype == "" {
		return slices.Clip(plainHeader)
	}
	return []hpack.HeaderField{plainHeader[0], {Name: "content-type", Value: grpcType + "+" + k.header.subtype}}
}

// transportStream is what grpc.SetHeader, grpc.SendHeader, grpc.SetTrailer and
// grpc.Method find in a handler's context.
type transportStream call

var _ grpc.ServerTransportStream = (*transportStream)(nil)

func (t *transportStream) Method() string                  { return t.method.path }
func (t *transportStream) SetHeader(md metadata.MD) error  { return (*call)(t).SetHeader(md) }
func (t *transportStream) SendHeader(md metadata.MD) error { return (*call)(t).SendHeader(md) }
func (t *transportStream) SetTrailer(md metadata.MD) error {
	(*call)(t).SetTrailer(md)
	return nil
}
