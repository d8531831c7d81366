package api

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-db/holdfast/mvcc"
	"github.com/holdfast-db/holdfast/server/internal/activity"
	"github.com/holdfast-db/holdfast/server/internal/stopwatch"
)

// firstChunkKeys is the number of keys in a stream's first chunk, when their
// size isn't known yet. Later chunks are cut by size, and at chunkKeysMax, which bounds their rows.
const (
	firstChunkKeys = 10
	chunkKeysMax   = 4096
)

// Ranges that can't be streamed. The texts are etcd's, which lack the usual
// prefix.
var (
	errStreamSorted   = status.Error(codes.Unimplemented, "RangeStream does not support custom sort orders")
	errStreamFiltered = status.Error(codes.Unimplemented, "RangeStream does not support revision filters")
)

// RangeStreamConn is the client's stream of chunks.
type RangeStreamConn interface {
	Context() context.Context
	Send(*pb.RangeStreamResponse) error
}

// RangeStream sends a range in chunks, in key order and at one revision. The last chunk has the header, More and Count,
// so the merged chunks equal the response of Range.
func (s *Service) RangeStream(r *pb.RangeRequest, conn RangeStreamConn) error {
	if err := checkRangeStream(r); err != nil {
		return err
	}
	view, err := s.rangeView(conn.Context(), r)
	if err != nil {
		return err
	}
	c := &chunker{conn: conn, bytesMax: s.limits.RequestBytesMax, keysMax: firstChunkKeys}
	if q := rangeFromPB(r); q.Listable() {
		began := time.Now()
		l, err := view.KV.List(q)
		s.rangeTook(conn.Context(), err, time.Since(began))
		if err != nil {
			return ToGRPC(err)
		}
		if err := reservationOf(conn.Context()).reserveRows(conn.Context(), min(l.Count, chunkKeysMax)); err != nil {
			return err
		}
		c.began = stopwatch.Start()
		if err := eachKey(conn.Context(), l, c.add); err != nil {
			return err
		}
		return c.end(&pb.RangeResponse{Header: s.header(l.Revision), More: l.More, Count: l.Count})
	}
	if err := s.reserveMemory(conn.Context(), view, r); err != nil {
		return err
	}
	res, err := s.readRange(conn.Context(), view, r)
	if err != nil {
		return ToGRPC(err)
	}
	c.began = stopwatch.Start()
	for i := 0; i < len(res.KVs) && c.add(&res.KVs[i]); i++ {
	}
	return c.end(&pb.RangeResponse{Header: s.header(res.Revision), More: res.More, Count: res.Count})
}

// chunker sends keys in chunks.
type chunker struct {
	conn     RangeStreamConn
	bytesMax int
	keysMax  int // of this chunk
	kvs      []mvcc.KeyValue
	bytes    int
	err      error
	began    stopwatch.Watch // of the work on this chunk
}

// add appends a key, and first sends the current chunk if it is full. It returns false after a failed send.
func (c *chunker) add(kv *mvcc.KeyValue) bool {
	size := sizeMessage(kvSize(kv))
	if n := len(c.kvs); n > 0 && (c.bytes+size > c.bytesMax || n == c.keysMax) {
		c.send(&pb.RangeResponse{})
		c.kvs, c.bytes, c.keysMax = c.kvs[:0], 0, chunkKeysMax
	}
	c.kvs = append(c.kvs, *kv)
	c.bytes += size
	return c.err == nil
}

func (c *chunker) send(chunk *pb.RangeResponse) {
	if c.err == nil {
		chunk.Kvs = kvsPB(c.kvs)
		activity.TraceOf(c.conn.Context()).Time(activity.Work, c.began)
		c.err = c.conn.Send(&pb.RangeStreamResponse{RangeResponse: chunk})
		c.began = stopwatch.Start()
	}
}

// end sends the remaining keys in last.
func (c *chunker) end(last *pb.RangeResponse) error {
	c.send(last)
	return c.err
}

// checkRangeStream refuses ranges whose keys can't be sent in the order in
// which they are found. A sort target without an order passes, as in etcd, and
// has the same effect as in Range.
func checkRangeStream(r *pb.RangeRequest) error {
	if err := checkRange(r); err != nil {
		return err
	}
	byKey := r.SortTarget == pb.RangeRequest_KEY && r.SortOrder == pb.RangeRequest_ASCEND
	if r.SortOrder != pb.RangeRequest_NONE && !byKey {
		return errStreamSorted
	}
	if r.MinModRevision != 0 || r.MaxModRevision != 0 || r.MinCreateRevision != 0 || r.MaxCreateRevision != 0 {
		return errStreamFiltered
	}
	return nil
}
