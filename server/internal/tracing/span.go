package tracing

import (
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.opentelemetry.io/otel/attribute"
)

// textBytesMax is the longest attribute: keys may be as long as requests.
const textBytesMax = 1 << 10

// text returns an attribute with bytes that may be invalid UTF-8.
func text(name string, b []byte) attribute.KeyValue {
	return attribute.String(name, strings.ToValidUTF8(string(b[:min(len(b), textBytesMax)]), "\uFFFD"))
}

// describe returns the name and the attributes of a request's span; "" for
// requests that have none of their own.
func describe(request any) (name string, about []attribute.KeyValue) {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return "range", append(rangeAttributes(r), attribute.Bool("keys_only", r.GetKeysOnly()))
	case *pb.PutRequest:
		return "put", []attribute.KeyValue{text("key", r.GetKey())}
	case *pb.DeleteRangeRequest:
		return "delete_range", []attribute.KeyValue{text("range_begin", r.GetKey()), text("range_end", r.GetRangeEnd())}
	case *pb.TxnRequest:
		return "txn", txnAttributes(r)
	case *pb.CompactionRequest:
		return "compact", []attribute.KeyValue{attribute.Bool("is_physical", r.GetPhysical()), attribute.Int64("rev", r.GetRevision())}
	case *pb.LeaseGrantRequest:
		return "lease_grant", []attribute.KeyValue{attribute.Int64("id", r.GetID()), attribute.Int64("ttl", r.GetTTL())}
	case *pb.LeaseRevokeRequest:
		return "lease_revoke", []attribute.KeyValue{attribute.Int64("id", r.GetID())}
	case *pb.LeaseKeepAliveRequest:
		return "lease_renew", []attribute.KeyValue{attribute.Int64("id", r.GetID())}
	case *pb.WatchRequest:
		if c := r.GetCreateRequest(); c != nil {
			return "watch", watchAttributes(c)
		}
	}
	return "", nil
}

func rangeAttributes(r *pb.RangeRequest) []attribute.KeyValue {
	return []attribute.KeyValue{
		text("range_begin", r.GetKey()), text("range_end", r.GetRangeEnd()), attribute.Int64("rev", r.GetRevision()),
		attribute.Int64("limit", r.GetLimit()), attribute.Bool("count_only", r.GetCountOnly()),
	}
}

// watchAttributes describes the request as etcd reads it: an absent key is the
// first one, and an end that stands for all keys is left out.
func watchAttributes(r *pb.WatchCreateRequest) []attribute.KeyValue {
	key, end := r.GetKey(), r.GetRangeEnd()
	if len(key) == 0 {
		key = []byte{0}
	}
	if string(end) == "\x00" {
		end = nil
	}
	return []attribute.KeyValue{
		text("key", key), text("range_end", end), attribute.Int64("start_rev", r.GetStartRevision()),
		attribute.Bool("progress_notify", r.GetProgressNotify()), attribute.Bool("prev_kv", r.GetPrevKv()),
		attribute.Bool("fragment", r.GetFragment()),
	}
}

// txnAttributes describes the beginning of a transaction: the first key that is
// compared, the first key and operation of the success branch, and the lease of
// the first put there, -1 if there is no put.
func txnAttributes(r *pb.TxnRequest) []attribute.KeyValue {
	var compared []byte
	for _, c := range r.GetCompare() {
		if compared = c.GetKey(); len(compared) > 0 {
			break
		}
	}
	var key []byte
	kind, lease, put := "", int64(-1), false
	for _, op := range r.GetSuccess() {
		k, what := firstKey(op)
		if len(key) == 0 {
			key = k
		}
		if kind == "" {
			kind = what
		}
		if what == "put" && !put {
			lease, put = op.GetRequestPut().GetLease(), true
		}
	}
	return []attribute.KeyValue{
		text("compare_first_key", compared), text("success_first_key", key), attribute.String("success_first_type", kind),
		attribute.Int64("success_first_lease", lease), attribute.Int("compare_len", len(r.GetCompare())),
		attribute.Int("success_len", len(r.GetSuccess())), attribute.Int("failure_len", len(r.GetFailure())),
		attribute.Bool("read_only", onlyRanges(r.GetSuccess()) && onlyRanges(r.GetFailure())),
	}
}

func firstKey(op *pb.RequestOp) (key []byte, kind string) {
	switch u := op.GetRequest().(type) {
	case *pb.RequestOp_RequestRange:
		return u.RequestRange.GetKey(), "range"
	case *pb.RequestOp_RequestPut:
		return u.RequestPut.GetKey(), "put"
	case *pb.RequestOp_RequestDeleteRange:
		return u.RequestDeleteRange.GetKey(), "delete_range"
	case *pb.RequestOp_RequestTxn:
		return nil, "txn"
	}
	return nil, ""
}

// onlyRanges reports whether all operations are ranges; a nested transaction is
// none, as in etcd.
func onlyRanges(ops []*pb.RequestOp) bool {
	return !slices.ContainsFunc(ops, func(op *pb.RequestOp) bool { return op.GetRequestRange() == nil })
}
