package grpcproxy

import (
	"bytes"
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// namespace is a key prefix. Clients see only the keys with that prefix, with the prefix removed. The empty namespace
// contains all keys.
type namespace string

// add converts a client's key to the stored key.
func (n namespace) add(key []byte) []byte {
	return append([]byte(n), key...)
}

// addToKey is like add, for the key of a lock or an election. It leaves an empty key empty, so that the member rejects
// it instead of using the bare prefix as the key.
func (n namespace) addToKey(key []byte) []byte {
	if len(key) == 0 {
		return key
	}
	return n.add(key)
}

// addRange converts a client's range to the stored range. An unbounded end (\0) becomes the end of the namespace.
func (n namespace) addRange(key, end []byte) (from, to []byte) {
	switch {
	case n == "":
		return key, end
	case len(end) == 0:
		return n.add(key), nil
	case len(end) == 1 && end[0] == 0:
		return n.add(key), n.end()
	default:
		return n.add(key), n.add(end)
	}
}

// translate adds the prefix to a key, and to the range end if there is one. Like a member, it rejects an empty key,
// which would otherwise become the bare prefix.
func (n namespace) translate(key, end *[]byte) error {
	if len(*key) == 0 {
		return rpctypes.ErrGRPCEmptyKey
	}
	if end == nil {
		end = new([]byte)
	}
	*key, *end = n.addRange(*key, *end)
	return nil
}

// end returns the first key after the namespace.
func (n namespace) end() []byte {
	end := []byte(n)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i] < 0xff {
			end[i]++
			return end[:i+1]
		}
	}
	return []byte{0} // the prefix is all 0xff bytes, so the range is unbounded
}

// strip converts a stored key to the client's key.
func (n namespace) strip(key []byte) []byte { return key[min(len(n), len(key)):] }

func (n namespace) lacks(key []byte) bool { return !bytes.HasPrefix(key, []byte(n)) }

func (n namespace) stripAll(kvs ...*mvccpb.KeyValue) {
	for _, kv := range kvs {
		if kv != nil {
			kv.Key = n.strip(kv.Key)
		}
	}
}

// namespaced adds the prefix to the keys of requests, and strips it from those of
// responses.
type namespaced struct {
	keys
	namespace namespace
}

func (k *namespaced) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	if err := k.namespace.translate(&r.Key, &r.RangeEnd); err != nil {
		return nil, err
	}
	resp, err := k.keys.Range(ctx, r)
	k.namespace.stripAll(resp.GetKvs()...)
	return resp, err
}

func (k *namespaced) RangeStream(ctx context.Context, r *pb.RangeRequest, send func(*pb.RangeStreamResponse) error) error {
	if err := k.namespace.translate(&r.Key, &r.RangeEnd); err != nil {
		return err
	}
	return k.keys.RangeStream(ctx, r, func(part *pb.RangeStreamResponse) error {
		k.namespace.stripAll(part.GetRangeResponse().GetKvs()...)
		return send(part)
	})
}

func (k *namespaced) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	if err := k.namespace.translate(&r.Key, nil); err != nil {
		return nil, err
	}
	resp, err := k.keys.Put(ctx, r)
	k.namespace.stripAll(resp.GetPrevKv())
	return resp, err
}

func (k *namespaced) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	if err := k.namespace.translate(&r.Key, &r.RangeEnd); err != nil {
		return nil, err
	}
	resp, err := k.keys.DeleteRange(ctx, r)
	k.namespace.stripAll(resp.GetPrevKvs()...)
	return resp, err
}

func (k *namespaced) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	if err := k.addTxn(r); err != nil {
		return nil, err
	}
	resp, err := k.keys.Txn(ctx, r)
	k.stripTxn(resp)
	return resp, err
}

func (k *namespaced) addTxn(r *pb.TxnRequest) error {
	for _, c := range r.Compare {
		if err := k.namespace.translate(&c.Key, &c.RangeEnd); err != nil {
			return err
		}
	}
	for _, branch := range [][]*pb.RequestOp{r.Success, r.Failure} {
		for _, op := range branch {
			if err := k.addOp(op); err != nil {
				return err
			}
		}
	}
	return nil
}

func (k *namespaced) addOp(op *pb.RequestOp) error {
	switch {
	case op.GetRequestRange() != nil:
		return k.namespace.translate(&op.GetRequestRange().Key, &op.GetRequestRange().RangeEnd)
	case op.GetRequestPut() != nil:
		return k.namespace.translate(&op.GetRequestPut().Key, nil)
	case op.GetRequestDeleteRange() != nil:
		return k.namespace.translate(&op.GetRequestDeleteRange().Key, &op.GetRequestDeleteRange().RangeEnd)
	case op.GetRequestTxn() != nil:
		return k.addTxn(op.GetRequestTxn())
	}
	return nil // the member rejects an empty operation
}

func (k *namespaced) stripTxn(r *pb.TxnResponse) {
	for _, op := range r.GetResponses() {
		k.namespace.stripAll(op.GetResponseRange().GetKvs()...)
		k.namespace.stripAll(op.GetResponsePut().GetPrevKv())
		k.namespace.stripAll(op.GetResponseDeleteRange().GetPrevKvs()...)
		k.stripTxn(op.GetResponseTxn())
	}
}
