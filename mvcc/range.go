package mvcc

import (
	"bytes"
	"cmp"
	"slices"
)

// reader executes range requests and comparisons on a key index. A View reads its own snapshot of the index
// through a reader, and the Store reads the current index, including within a transaction.
type reader struct {
	tree      *tree
	rev       int64 // the current revision, including a transaction in progress
	compacted int64
}

// revision returns the revision at which to read for a request that asks for rev. A value ≤ 0 means the current
// revision. It fails if rev is compacted or in the future.
func (r reader) revision(rev int64) (int64, error) {
	switch {
	case rev > r.rev:
		return 0, ErrFutureRevision
	case rev <= 0:
		return r.rev, nil
	case rev < r.compacted:
		return 0, ErrCompacted
	}
	return rev, nil
}

// rangeKeys executes a RangeRequest.
func (r reader) rangeKeys(req *RangeRequest) (*RangeResult, error) {
	rev, err := r.revision(req.Revision)
	if err != nil {
		return nil, err
	}
	s := spanOf(req.Key, req.End)
	both := new(struct { // most results have one key, and then need one allocation
		result RangeResult
		first  [1]KeyValue
	})
	res := &both.result
	res.Revision = r.rev
	if req.CountOnly {
		res.Count = r.tree.count(s, rev)
		return res, nil
	}
	limit := req.fetchLimit()
	if kvs := r.collect(both.first[:0], s, rev, limit); len(kvs) > 0 {
		res.KVs = kvs
	}
	res.Count = int64(len(res.KVs))
	if limit > 0 && res.Count == limit {
		res.Count = r.tree.count(s, rev) // count the whole range without decoding its records
	}
	if req.filters() {
		res.KVs = slices.DeleteFunc(res.KVs, req.filtered)
	}
	req.sort(res.KVs)
	if req.Limit > 0 && int64(len(res.KVs)) > req.Limit {
		res.KVs, res.More = res.KVs[:req.Limit], true
	}
	if req.KeysOnly {
		for i := range res.KVs {
			res.KVs[i].Value = nil
		}
	}
	return res, nil
}

// collect returns the keys in s that exist at rev, in key order. If limit is positive, it returns at
// most that many. kvs is an empty slice whose memory the result may use.
func (r reader) collect(kvs []KeyValue, s span, rev, limit int64) []KeyValue {
	r.tree.ascendLive(s, rev, func(it *item) bool {
		if v, ok := it.versionAt(rev); ok && !v.tombstone() {
			rec := v.load()
			kvs = append(kvs, rec.kv())
		}
		return limit <= 0 || int64(len(kvs)) < limit
	})
	return kvs
}

// Reads returns the maximum number of keys that executing the request reads, or 0 if it may read the
// whole range. With sorting or filtering, this can be many more keys than the result contains.
func (q *RangeRequest) Reads() int64 { return q.fetchLimit() }

// fetchLimit returns the number of keys that the request must read from the index, or 0 for the whole range.
// Normally that is Limit+1, where the extra key determines RangeResult.More. A request that sorts or filters needs
// the whole range. The exception, as in etcd, is a sort target without a sort order: only the first Limit+1 keys
// are read and sorted.
func (q *RangeRequest) fetchLimit() int64 {
	ordered := q.SortOrder == SortNone || q.SortOrder == SortAscend && q.SortTarget == SortByKey
	switch {
	case q.Limit <= 0 || !ordered || q.filters():
		return 0
	case q.Limit == 1<<63-1:
		return q.Limit
	}
	return q.Limit + 1
}

// filters reports whether the request filters keys by revision.
func (q *RangeRequest) filters() bool {
	return q.MinModRevision != 0 || q.MaxModRevision != 0 || q.MinCreateRevision != 0 || q.MaxCreateRevision != 0
}

// filtered reports whether the request's minimum and maximum revisions exclude kv from the result.
func (q *RangeRequest) filtered(kv KeyValue) bool {
	return q.MaxModRevision != 0 && kv.ModRevision > q.MaxModRevision ||
		q.MinModRevision != 0 && kv.ModRevision < q.MinModRevision ||
		q.MaxCreateRevision != 0 && kv.CreateRevision > q.MaxCreateRevision ||
		q.MinCreateRevision != 0 && kv.CreateRevision < q.MinCreateRevision
}

// sort sorts kvs, which must be in key order, as the request specifies. Ties stay in key order so that
// the result is deterministic; etcd leaves their order unspecified.
func (q *RangeRequest) sort(kvs []KeyValue) {
	if q.SortTarget == SortByKey {
		if q.SortOrder == SortDescend {
			slices.Reverse(kvs)
		}
		return
	}
	compare := q.SortTarget.compare
	if q.SortOrder == SortDescend {
		compare = func(a, b KeyValue) int { return q.SortTarget.compare(b, a) }
	}
	slices.SortStableFunc(kvs, compare)
}

// compare compares the field of a and b that t names.
func (t SortTarget) compare(a, b KeyValue) int {
	switch t {
	case SortByVersion:
		return cmp.Compare(a.Version, b.Version)
	case SortByCreate:
		return cmp.Compare(a.CreateRevision, b.CreateRevision)
	case SortByMod:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	case SortByValue:
		return bytes.Compare(a.Value, b.Value)
	}
	return bytes.Compare(a.Key, b.Key)
}

// checkIgnore returns ErrKeyNotFound if a put asks to keep the value or lease of a key that doesn't exist.
func (r reader) checkIgnore(req *PutRequest) error {
	if !req.IgnoreValue && !req.IgnoreLease {
		return nil
	}
	if it := r.tree.get(req.Key); it == nil || it.tombstone() {
		return ErrKeyNotFound
	}
	return nil
}
