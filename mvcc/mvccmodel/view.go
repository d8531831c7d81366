package mvccmodel

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
)

// View is the store as it stood at a revision, compacted at another one. It stays
// good while the store goes on.
type View struct {
	s                   *Store
	Revision, Compacted int64
}

// View is the store as it stands now.
func (s *Store) View() View { return s.ViewAt(s.Revision, s.Compacted) }

// ViewAt is the store as a replica has it that has come to a revision and was
// compacted at another.
func (s *Store) ViewAt(rev, compacted int64) View { return View{s, rev, compacted} }

// Range answers a range request.
func (v View) Range(q *mvcc.RangeRequest) (*mvcc.RangeResult, error) {
	rev := q.Revision
	switch {
	case rev > v.Revision:
		return nil, mvcc.ErrFutureRevision
	case rev <= 0:
		rev = v.Revision
	case rev < v.Compacted:
		return nil, mvcc.ErrCompacted
	}
	kvs := v.s.Find(q.Key, q.End, rev)
	res := &mvcc.RangeResult{Count: int64(len(kvs)), Revision: v.Revision}
	if q.CountOnly {
		return res, nil
	}
	kvs = slices.DeleteFunc(kvs, func(kv mvcc.KeyValue) bool {
		return !within(kv.ModRevision, q.MinModRevision, q.MaxModRevision) || !within(kv.CreateRevision, q.MinCreateRevision, q.MaxCreateRevision)
	})
	slices.SortStableFunc(kvs, func(a, b mvcc.KeyValue) int {
		if q.SortOrder == mvcc.SortDescend {
			a, b = b, a
		}
		return compare(q.SortTarget, &a, &b)
	})
	if q.Limit > 0 && int64(len(kvs)) > q.Limit {
		kvs, res.More = kvs[:q.Limit], true
	}
	if q.KeysOnly {
		for i := range kvs {
			kvs[i].Value = nil
		}
	}
	res.KVs = kvs
	return res, nil
}

// within reports whether a revision is between two bounds, where 0 is none.
func within(rev, least, most int64) bool {
	return (least == 0 || rev >= least) && (most == 0 || rev <= most)
}

func compare(target mvcc.SortTarget, a, b *mvcc.KeyValue) int {
	switch target {
	case mvcc.SortByVersion:
		return cmp.Compare(a.Version, b.Version)
	case mvcc.SortByCreate:
		return cmp.Compare(a.CreateRevision, b.CreateRevision)
	case mvcc.SortByMod:
		return cmp.Compare(a.ModRevision, b.ModRevision)
	case mvcc.SortByValue:
		return bytes.Compare(a.Value, b.Value)
	default:
		return bytes.Compare(a.Key, b.Key)
	}
}
