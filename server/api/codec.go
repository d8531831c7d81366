package api

import (
	"bytes"

	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/proto" // registers the codec that Codec extends
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/internal/budget"
	"github.com/holdfast-db/holdfast/server/internal/bufferpool"
)

// Codec is grpc-go's protobuf codec, with specialized encoders and decoders for frequent messages.
type Codec struct{ proto encoding.CodecV2 }

// NewCodec returns the codec that the gRPC server must use.
func NewCodec() Codec { return Codec{proto: encoding.GetCodecV2("proto")} }

// Name is the name of the standard codec, which clients request.
func (c Codec) Name() string { return c.proto.Name() }

// Marshal encodes a message. grpc-go returns the buffer to the pool once it was
// sent.
func (c Codec) Marshal(v any) (mem.BufferSlice, error) {
	switch m := v.(type) {
	case *WatchMessage:
		return m.marshal()
	case *Response:
		return m.marshal()
	case proto.Message:
		return marshal(m)
	default:
		return c.proto.Marshal(v)
	}
}

// Size returns the size of a message's encoding, or false if Append doesn't support the message.
func (Codec) Size(v any) (int, bool) { return answerSize(v) }

// Append appends the encoding of a message that Size has accepted.
func (Codec) Append(dst []byte, v any) []byte { return appendAnswer(dst, v) }

// marshal encodes a message into a buffer from the shared pool.
func marshal(m proto.Message) (mem.BufferSlice, error) {
	size, ours := answerSize(m)
	if !ours {
		size = proto.Size(m)
	}
	if mem.IsBelowBufferPoolingThreshold(size) {
		encoded, err := appendMarshaled(make([]byte, 0, size), m, ours)
		return mem.BufferSlice{mem.SliceBuffer(encoded)}, err
	}
	buf := bufferpool.Shared.Get(size)
	encoded, err := appendMarshaled((*buf)[:0], m, ours)
	if err != nil {
		bufferpool.Shared.Put(buf)
		return nil, err
	}
	*buf = encoded
	return mem.BufferSlice{mem.NewBuffer(buf, bufferpool.Shared)}, nil
}

func appendMarshaled(dst []byte, m proto.Message, ours bool) ([]byte, error) {
	if ours {
		return appendAnswer(dst, m), nil
	}
	return proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(dst, m)
}

func (m *WatchMessage) marshal() (mem.BufferSlice, error) {
	buf := bufferpool.Shared.Get(m.Size())
	*buf = m.Append((*buf)[:0])
	if s := m.stream; s != nil {
		memory := &reservation{all: s.all, conn: s.conn, bytes: m.held, events: true, pool: bufferpool.Shared}
		m.held, m.stream = budget.Hold{}, nil
		return memory.hold(buf), nil
	}
	return mem.BufferSlice{mem.NewBuffer(buf, bufferpool.Shared)}, nil
}

// Unmarshal decodes a message. All incoming messages are ordinary protobufs.
func (c Codec) Unmarshal(data mem.BufferSlice, v any) error {
	m, ok := v.(proto.Message)
	switch {
	case !ok:
		return c.proto.Unmarshal(data, v)
	case len(data) == 1:
		return Decode(data[0].ReadOnlyData(), m)
	}
	parts := make([][]byte, len(data))
	for i, b := range data {
		parts[i] = b.ReadOnlyData()
	}
	return DecodeShared(bytes.Join(parts, nil), m)
}
