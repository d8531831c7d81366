// Package mvccmodel is a naive reference model of the MVCC store, just fast enough to run alongside
// the real store. The model shares the request and result types of package mvcc, but none of its
// code. It keeps all history, and compaction only records a revision. The tests of mvcc and the
// simulator compare the real store with the model.
package mvccmodel

import (
	"bytes"
	"slices"
	"sort"

	"github.com/holdfast-db/holdfast/mvcc"
)

// Store is the list of everything that ever happened, with an index by key.
type Store struct {
	// Revision is the present one; the empty store stands at 1.
	Revision int64
	// Compacted is the last compacted revision; -1: never, so that compacting at
	// 0 works once, as in etcd.
	Compacted int64
	// Compactions lists all compactions, in order.
	Compactions []Compaction
	// Changes lists all changes, in the order of their main and sub revisions.
	Changes []Change
	// Leases maps each existing lease to its attached keys.
	Leases map[int64]map[string]bool

	keys   map[string][]int // positions in Changes
	sorted []string         // all keys ever put, in order
}

// Change is one effect: a put, or a deletion if its version is 0. Then only key
// and mod revision are set.
type Change struct {
	mvcc.KeyValue
	// Sub numbers the changes of one revision.
	Sub int64
	// ValueKept is true if the put had no value, and kept the key's previous value.
	ValueKept bool
}

// Deleted reports whether the change is a deletion.
func (c *Change) Deleted() bool { return c.Version == 0 }

// New returns an empty store without leases.
func New() *Store {
	return &Store{Revision: 1, Compacted: -1, Leases: map[int64]map[string]bool{}, keys: map[string][]int{}}
}

// At returns the state of a key at a revision, nil if it did not exist then.
func (s *Store) At(key string, rev int64) *mvcc.KeyValue {
	if i := s.newest(key, rev); i >= 0 && !s.Changes[i].Deleted() {
		return &s.Changes[i].KeyValue
	}
	return nil
}

// newest is the position of a key's last change up to a revision; -1: none.
func (s *Store) newest(key string, rev int64) int {
	list := s.keys[key]
	i := sort.Search(len(list), func(i int) bool { return s.Changes[list[i]].ModRevision > rev })
	if i == 0 {
		return -1
	}
	return list[i-1]
}

// InRange reports whether a key lies in [from, end), by etcd's rules for end: none
// means the key itself, a zero byte all keys behind it.
func InRange(key, from, end []byte) bool {
	switch {
	case len(end) == 0:
		return bytes.Equal(key, from)
	case bytes.Equal(end, []byte{0}):
		return bytes.Compare(key, from) >= 0
	}
	return bytes.Compare(key, from) >= 0 && bytes.Compare(key, end) < 0
}

// Find lists the keys in [key, end) that exist at a revision, in order.
func (s *Store) Find(key, end []byte, rev int64) (found []mvcc.KeyValue) {
	for i := sort.SearchStrings(s.sorted, string(key)); i < len(s.sorted); i++ {
		if !InRange([]byte(s.sorted[i]), key, end) {
			break
		}
		if kv := s.At(s.sorted[i], rev); kv != nil {
			found = append(found, *kv)
		}
	}
	return found
}

// writer makes the changes of one revision. The first change creates the revision, so a transaction without changes
// creates none.
type writer struct {
	*Store
	sub int64
}

// next is the revision that is being made.
func (w *writer) next() int64 { return w.Revision + 1 }

// now is the revision as a result within the transaction has it.
func (w *writer) now() int64 {
	if w.sub > 0 {
		return w.next()
	}
	return w.Revision
}

func (w *writer) end() {
	if w.sub > 0 {
		w.Revision++
	}
}

func (w *writer) add(c Change) {
	c.ModRevision, c.Sub = w.next(), w.sub
	w.sub++
	key := string(c.Key)
	if w.keys[key] == nil {
		i, _ := slices.BinarySearch(w.sorted, key)
		w.sorted = slices.Insert(w.sorted, i, key)
	}
	w.keys[key] = append(w.keys[key], len(w.Changes))
	w.Changes = append(w.Changes, c)
}

func (w *writer) put(q *mvcc.PutRequest) *mvcc.PutResult {
	c := Change{ValueKept: q.IgnoreValue,
		KeyValue: mvcc.KeyValue{Key: bytes.Clone(q.Key), Value: q.Value, Lease: q.Lease, Version: 1, CreateRevision: w.next()}}
	res := &mvcc.PutResult{}
	if old := w.At(string(q.Key), w.next()); old != nil {
		c.Version, c.CreateRevision = old.Version+1, old.CreateRevision
		if q.IgnoreValue {
			c.Value = old.Value
		}
		if q.IgnoreLease {
			c.Lease = old.Lease
		}
		if q.PrevKV {
			prev := *old
			res.Prev = &prev
		}
		delete(w.Leases[old.Lease], string(q.Key))
	}
	if keys := w.Leases[c.Lease]; keys != nil {
		keys[string(q.Key)] = true
	}
	w.add(c)
	res.Revision = w.now()
	return res
}

func (w *writer) delete(q *mvcc.DeleteRangeRequest) *mvcc.DeleteRangeResult {
	old := w.Find(q.Key, q.End, w.next())
	for _, kv := range old {
		delete(w.Leases[kv.Lease], string(kv.Key))
		w.add(Change{KeyValue: mvcc.KeyValue{Key: kv.Key}})
	}
	res := &mvcc.DeleteRangeResult{Deleted: int64(len(old)), Revision: w.now()}
	if q.PrevKV {
		res.Prev = old
	}
	return res
}

// checkPut returns why a put can't be made, or nil.
func (s *Store) checkPut(q *mvcc.PutRequest) error {
	switch {
	case q.Lease != 0 && s.Leases[q.Lease] == nil:
		return mvcc.ErrLeaseNotFound
	case (q.IgnoreValue || q.IgnoreLease) && s.At(string(q.Key), s.Revision) == nil:
		return mvcc.ErrKeyNotFound
	}
	return nil
}

// Put is the model of mvcc.Store.Put.
func (s *Store) Put(q *mvcc.PutRequest) (*mvcc.PutResult, error) {
	if err := s.checkPut(q); err != nil {
		return nil, err
	}
	w := writer{Store: s}
	defer w.end()
	return w.put(q), nil
}

// DeleteRange is the model of mvcc.Store.DeleteRange.
func (s *Store) DeleteRange(q *mvcc.DeleteRangeRequest) *mvcc.DeleteRangeResult {
	w := writer{Store: s}
	defer w.end()
	return w.delete(q)
}

// DeleteKeys deletes those of the keys that exist, in one revision.
func (s *Store) DeleteKeys(keys [][]byte) {
	w := writer{Store: s}
	for _, key := range keys {
		w.delete(&mvcc.DeleteRangeRequest{Key: key})
	}
	w.end()
}
