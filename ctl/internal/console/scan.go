package console

import (
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// The limits of one scan.
const (
	scanKeysMax  = 200_000
	scanBytesMax = 64 << 20
	scanTimeMax  = time.Second
	scanKeysMin  = 1000 // before the time limit applies, so that a slow cluster still gives a useful result

	// A request has a limit in keys only. Batches start small and grow while their responses stay below batchBytes.
	batchKeysFirst = 16
	batchKeysMax   = 5000
	batchValuesMax = 256 // bounds the damage where large values follow small ones
	batchBytes     = 1 << 20
)

// scanner visits keys in order until it reaches a limit.
type scanner struct {
	session *session
	at      int64 // revision; 0 for the current one
	values  bool
	share   int // so many scans share the time limit

	keys, bytes int
	revision    int64 // the keys are at least this recent
	deadline    time.Time
}

// scan visits the keys of the spans until visit returns false, which leaves the key unvisited. It returns the key at
// which to continue, or "" if it has visited all keys.
func (s *scanner) scan(ctx context.Context, parts spans, visit func(*mvccpb.KeyValue) bool) (next key, err error) {
	s.deadline = time.Now().Add(scanTimeMax / time.Duration(max(s.share, 1)))
	for _, part := range parts {
		if next, err = s.scanSpan(ctx, part, visit); next != "" || err != nil {
			break
		}
	}
	return next, err
}

func (s *scanner) scanSpan(ctx context.Context, part span, visit func(*mvccpb.KeyValue) bool) (next key, err error) {
	options, batchMax := []clientv3.OpOption{clientv3.WithRev(s.at)}, batchValuesMax
	if !s.values {
		options, batchMax = append(options, clientv3.WithKeysOnly()), batchKeysMax
	}
	for batch := batchKeysFirst; !part.empty(); {
		r, err := s.session.getSpan(ctx, part, append(options, clientv3.WithLimit(int64(batch)))...)
		if err != nil {
			return "", err
		}
		if s.revision == 0 {
			s.revision = r.Header.Revision
		}
		before, late := s.bytes, s.keys >= scanKeysMin && time.Now().After(s.deadline)
		for _, kv := range r.Kvs {
			if late || s.keys >= scanKeysMax || s.bytes >= scanBytesMax || !visit(kv) {
				return key(kv.Key), nil
			}
			s.keys, s.bytes = s.keys+1, s.bytes+len(kv.Key)+len(kv.Value)
		}
		if !r.More || len(r.Kvs) == 0 {
			break
		}
		part.from = key(r.Kvs[len(r.Kvs)-1].Key) + "\x00"
		batch = max(1, min(batchMax, 8*batch, batchBytes/((s.bytes-before)/len(r.Kvs))))
	}
	return "", nil
}
