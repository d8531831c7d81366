package rpc

import (
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/stats"
)

// beginStats reports the start of a call to the stats.Handler, which may add values to the call's context, as tracing
// does. The caller passes the handler's error to the returned function.
func (k *call) beginStats() (end func(error)) {
	to, c := k.conn.server.Stats, k.conn
	if to == nil {
		return func(error) {}
	}
	k.ctx = to.TagRPC(k.ctx, &stats.RPCTagInfo{FullMethodName: k.method.path})
	to.HandleRPC(k.ctx, &stats.InHeader{FullMethod: k.method.path, RemoteAddr: c.peer.Addr, LocalAddr: c.peer.LocalAddr,
		Compression: k.header.encoding, Header: k.header.metadata})
	begin := &stats.Begin{BeginTime: time.Now()}
	if m := k.method.stream; m != nil {
		begin.IsClientStream, begin.IsServerStream = m.ClientStreams, m.ServerStreams
	}
	to.HandleRPC(k.ctx, begin)
	return func(err error) {
		to.HandleRPC(k.ctx, &stats.OutTrailer{Trailer: k.responseTrailer})
		last := &stats.End{BeginTime: begin.BeginTime, EndTime: time.Now()}
		if err != nil && !errors.Is(err, io.EOF) {
			last.Error = statusOf(err).Err()
		}
		to.HandleRPC(k.ctx, last)
	}
}

// decodeCounted decodes a message and reports it to the stats.Handler.
func (k *call) decodeCounted(m message, into any) error {
	size := m.size()
	err := k.decode(m, into)
	if to := k.conn.server.Stats; to != nil && err == nil {
		to.HandleRPC(k.ctx, &stats.InPayload{RecvTime: time.Now(), Payload: into, Length: size, CompressedLength: size, WireLength: size + prefixBytes})
	}
	return err
}

// encodeCounted encodes a message and reports it to the stats.Handler.
func (k *call) encodeCounted(m any) (*response, error) {
	data, err := k.encode(m)
	if to := k.conn.server.Stats; to != nil && err == nil {
		size := data.size()
		to.HandleRPC(k.ctx, &stats.OutPayload{SentTime: time.Now(), Payload: m, Length: size - prefixBytes, CompressedLength: size - prefixBytes, WireLength: size})
	}
	return data, err
}
