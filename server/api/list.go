package api

import (
	"cmp"
	"context"
	"runtime"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/bufferpool"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// This file encodes large ranges directly from the view. Intermediate rows and messages for a million keys would cost
// more than the encoding, mostly in garbage collection. A first pass over the keys computes the size.

const (
	// yieldKeys is the number of keys between two calls of runtime.Gosched.
	yieldKeys = 256
	// A list of more than wholeBytesMax is sent in pieces of about pieceBytes, if the server can.
	wholeBytesMax = 1 << 20
	pieceBytes    = 256 << 10
)

// list serves a range by storing its encoding in the reservation. The returned message has no keys.
func (s *Service) list(ctx context.Context, view *state.View, q *mvcc.RangeRequest, memory *reservation) (_ *pb.RangeResponse, err error) {
	work := listWork{service: s, ctx: ctx, began: stopwatch.Start()}
	defer func() {
		if memory.pieces == nil {
			work.end(err)
		}
	}()
	l, err := view.KV.List(q)
	if err != nil {
		return nil, ToGRPC(err)
	}
	r := &pb.RangeResponse{Header: s.header(l.Revision), More: l.More, Count: l.Count}
	size, largest := rangeSize(r), 0
	err = eachKey(ctx, l, func(kv *mvcc.KeyValue) bool {
		n := sizeMessage(kvSize(kv))
		size, largest = size+n, max(largest, n)
		return true
	})
	if err != nil {
		return nil, err
	}
	if err := memory.all.checkSize(int64(size)); err != nil {
		return nil, err
	}
	inPieces, bytes, waiting := size > wholeBytesMax && sendsPieces(ctx), size, stopwatch.Start()
	if inPieces {
		bytes = 2 * max(pieceBytes, largest) // one piece is sent while the next is encoded
	}
	err = memory.reserveBytes(ctx, int64(bytes))
	work.waited = waiting.Elapsed()
	if err != nil {
		return nil, err
	}
	if inPieces {
		memory.pieces = &listPieces{listWork: work, list: l, header: r.Header, size: size}
		return r, nil
	}
	b := appendHead(memory.newEncoding(size), r.Header)
	err = eachKey(ctx, l, func(kv *mvcc.KeyValue) bool { b = appendKV(appendMessage(b, 2, kvSize(kv)), kv); return true })
	if err != nil {
		memory.freeEncoding()
		return nil, err
	}
	memory.encoding = appendListEnd(b, l)
	return r, nil
}

// listWork measures the time in which a list is read and encoded.
type listWork struct {
	service *Service
	ctx     context.Context
	began   stopwatch.Watch
	waited  time.Duration // for memory, and for the client
}

func (w *listWork) end(err error) { w.service.rangeTook(w.ctx, err, w.began.Elapsed()-w.waited) }

func appendListEnd(b []byte, l *mvcc.List) []byte {
	return appendInt(appendFlag(b, 3, l.More), 4, l.Count)
}

// sendsPieces reports whether the request's server calls Response.Pieces.
func sendsPieces(ctx context.Context) bool {
	stream, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ SendsPieces() bool })
	return ok && stream.SendsPieces()
}

// listPieces is a list that is encoded as fast as the client reads it. Like a RangeStream, it keeps
// its view until then.
type listPieces struct {
	listWork
	list   *mvcc.List
	header *pb.ResponseHeader
	size   int
}

// send passes the pieces to a transport.
func (p *listPieces) send(transport func(mem.Buffer) error) error {
	var reader time.Duration
	err := p.encode(func(piece mem.Buffer) error {
		began := stopwatch.Start()
		defer func() { reader += began.Elapsed() }()
		return transport(piece)
	})
	activity.TraceOf(p.ctx).Add(activity.Reader, reader)
	p.waited += reader
	p.end(err)
	return err
}

func (p *listPieces) encode(send func(mem.Buffer) error) error {
	pool := bufferpool.Shared
	piece := pool.Get(pieceBytes)
	*piece = appendHead((*piece)[:0], p.header)
	var sendErr error
	err := eachKey(p.ctx, p.list, func(kv *mvcc.KeyValue) bool {
		size := kvSize(kv)
		if len(*piece)+sizeMessage(size) > cap(*piece) {
			if sendErr = send(mem.NewBuffer(piece, pool)); sendErr != nil {
				return false
			}
			piece = pool.Get(max(pieceBytes, sizeMessage(size)))
			*piece = (*piece)[:0]
		}
		*piece = appendKV(appendMessage(*piece, 2, size), kv)
		return true
	})
	if err := cmp.Or(err, sendErr); err != nil {
		return err
	}
	*piece = appendListEnd(*piece, p.list)
	return send(mem.NewBuffer(piece, pool))
}

// eachKey calls f for each key until it returns false, or fails once the client is gone.
func eachKey(ctx context.Context, l *mvcc.List, f func(*mvcc.KeyValue) bool) (err error) {
	n := 0
	l.Each(func(kv *mvcc.KeyValue) bool {
		if n++; n%yieldKeys == 0 {
			runtime.Gosched()
			if err = ToGRPC(ctx.Err()); err != nil {
				return false
			}
		}
		return f(kv)
	})
	return err
}
