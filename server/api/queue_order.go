package api

import (
	"cmp"
	"slices"
	"sync"

	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// queueOrder caches the order of the keys below one name for the member's waiting calls. The store has no index by
// create revision, so each call would otherwise scan the whole queue. A new key is younger than all others, so one
// scan serves until the keys that it found are gone.
type queueOrder struct {
	name  []byte
	users int // guarded by queueOrders.mu

	mu sync.Mutex
	// keys is sorted by create revision, and may list deleted keys. It has every key that was created up to
	// revision scanned and still existed at revision pruned.
	keys            []queuedKey
	scanned, pruned int64
}

type queuedKey struct {
	key     string
	created int64
}

func byCreation(k queuedKey, revision int64) int { return cmp.Compare(k.created, revision) }

// ahead returns a key of the view that is older than own, or nil if own is the oldest. The key is the youngest that
// the cache knows, so a deletion usually wakes one call of this member.
func (q *queueOrder) ahead(view *state.View, own *mvcc.KeyValue) []byte {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := q.cachedAhead(view, own)
	if key == nil && (q.scanned < own.CreateRevision || q.pruned > view.KV.Revision()) {
		q.scan(view)
		key = q.cachedAhead(view, own)
	}
	return key
}

// cachedAhead lists own, and returns the last listed key before own that exists in the view.
func (q *queueOrder) cachedAhead(view *state.View, own *mvcc.KeyValue) []byte {
	at, listed := slices.BinarySearchFunc(q.keys, own.CreateRevision, byCreation)
	if !listed {
		q.keys = slices.Insert(q.keys, at, queuedKey{string(own.Key), own.CreateRevision})
	}
	for i := at - 1; i >= 0; i-- {
		key := []byte(q.keys[i].key)
		if kv := firstKey(view, &mvcc.RangeRequest{Key: key}); kv != nil && kv.CreateRevision == q.keys[i].created {
			q.keys = slices.Delete(q.keys, i+1, at)
			return key
		}
		q.pruned = max(q.pruned, view.KV.Revision())
	}
	q.keys = q.keys[at:]
	return nil
}

func (q *queueOrder) scan(view *state.View) {
	result, _ := view.KV.Range(&mvcc.RangeRequest{Key: queuePrefix(q.name), End: queueEnd(q.name)}) // fails only for another revision
	q.keys, q.scanned, q.pruned = nil, result.Revision, result.Revision
	for _, kv := range result.KVs {
		q.keys = append(q.keys, queuedKey{string(kv.Key), kv.CreateRevision})
	}
	slices.SortFunc(q.keys, func(a, b queuedKey) int { return byCreation(a, b.created) })
}

// queueOrders has a queueOrder for each name with a call in progress.
type queueOrders struct {
	mu     sync.Mutex
	byName map[string]*queueOrder
}

func (o *queueOrders) acquire(name []byte) *queueOrder {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byName == nil {
		o.byName = map[string]*queueOrder{}
	}
	q := o.byName[string(name)]
	if q == nil {
		q = &queueOrder{name: name}
		o.byName[string(name)] = q
	}
	q.users++
	return q
}

func (o *queueOrders) release(q *queueOrder) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if q.users--; q.users == 0 {
		delete(o.byName, string(q.name))
	}
}

func (o *queueOrders) inUse() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.byName) > 0
}
