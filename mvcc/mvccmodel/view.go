package mvccmodel

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/holdfast-db/holdfast/mvcc"
)

// View is the store at one revision, with one compacted revision. It stays valid while the store changes.
type View struct {
	s                   *Store
	Revision, Compacted int64
}

// View returns a view of the current revision.
func (s *Store) View() View { return s.ViewAt(s.Revision, s.Compacted) }

// ViewAt returns the view of a replica with the given revision and compacted revision.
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
