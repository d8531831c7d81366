package grpcproxy

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// cached serves serializable range requests from the cache. Requests with a token bypass the cache, because only the
// members know the caller's current permissions.
type cached struct {
	keys
	cache   *cache
	metrics *metrics
	// latest, if not nil, is the minimum revision of a response from the cache.
	latest *latestRevision
}

func (c *cached) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if callerOf(ctx).token != "" {
		return c.keys.Range(ctx, r)
	}
	request, span, fixed := requestKey(r), interval{r.Key, r.RangeEnd}, r.Revision
	if r.Serializable {
		if resp := c.cache.get(request); resp != nil && c.serves(fixed, resp) {
			c.metrics.hits.Inc()
			return resp, nil
		}
		c.metrics.misses.Inc()
	}
	resp, err := c.keys.Range(ctx, r)
	if err == nil {
		c.cache.add(request, span, fixed, resp)
	}
	return resp, err
}

// serves reports whether a cached response is recent enough. A response for a fixed revision always is.
func (c *cached) serves(fixed int64, resp *pb.RangeResponse) bool {
	return c.latest == nil || fixed != 0 || resp.Header.GetRevision() >= c.latest.get()
}

func (c *cached) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	span := interval{key: r.Key}
	resp, err := c.keys.Put(ctx, r)
	c.cache.written(resp.GetHeader().GetRevision(), span)
	return resp, err
}

func (c *cached) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	span := interval{r.Key, r.RangeEnd}
	resp, err := c.keys.DeleteRange(ctx, r)
	c.cache.written(resp.GetHeader().GetRevision(), span)
	return resp, err
}

// Txn invalidates the keys that either branch writes, and also the compared keys: after a failed comparison the client
// rereads the key, and must not get the stale value from the cache.
func (c *cached) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	touched, reads := touchedBy(r), readsOf(r)
	resp, err := c.keys.Txn(ctx, r)
	c.cache.written(resp.GetHeader().GetRevision(), touched...)
	if err == nil && callerOf(ctx).token == "" {
		c.remember(reads, resp)
	}
	return resp, err
}

func touchedBy(r *pb.TxnRequest) (touched []interval) {
	for _, compare := range r.Compare {
		touched = append(touched, interval{compare.Key, compare.RangeEnd})
	}
	walk(r, func(op *pb.RequestOp) {
		if put := op.GetRequestPut(); put != nil {
			touched = append(touched, interval{key: put.Key})
		}
		if del := op.GetRequestDeleteRange(); del != nil {
			touched = append(touched, interval{del.Key, del.RangeEnd})
		}
		for _, compare := range op.GetRequestTxn().GetCompare() {
			touched = append(touched, interval{compare.Key, compare.RangeEnd})
		}
	})
	return touched
}

// read describes a range request in a transaction, as it was before the lower layers modified it.
type read struct {
	request string
	span    interval
	fixed   int64
}

// readsOf returns the top-level range requests of a read-only transaction, by branch (1 is success) and position. It
// returns none for a transaction that writes, because a range then reflects only the writes that precede it.
func readsOf(r *pb.TxnRequest) (reads [2]map[int]read) {
	if !readsOnly(r) {
		return reads
	}
	for branch, ops := range [2][]*pb.RequestOp{r.Failure, r.Success} {
		reads[branch] = map[int]read{}
		for i, op := range ops {
			if q := op.GetRequestRange(); q != nil {
				reads[branch][i] = read{requestKey(q), interval{q.Key, q.RangeEnd}, q.Revision}
			}
		}
	}
	return reads
}

func (c *cached) remember(reads [2]map[int]read, resp *pb.TxnResponse) {
	branch := 0
	if resp.Succeeded {
		branch = 1
	}
	for i, op := range resp.Responses {
		q, ok := reads[branch][i]
		answer := op.GetResponseRange()
		if !ok || answer == nil {
			continue
		}
		alone := &pb.RangeResponse{Header: proto.CloneOf(resp.Header), Kvs: answer.Kvs, More: answer.More, Count: answer.Count}
		c.cache.add(q.request, q.span, q.fixed, alone)
	}
}

func (c *cached) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	revision := r.Revision
	resp, err := c.keys.Compact(ctx, r)
	if err == nil {
		c.cache.compacted(revision)
	}
	return resp, err
}
