package keycmd

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// mirror is a copy of the watched keys at one revision. It is updated while a command runs, so events don't accumulate.
type mirror struct {
	written chan struct{} // capacity 1; signaled after each update of kvs

	mu       sync.Mutex
	kvs      map[string]*mvccpb.KeyValue // nil before the first read
	revision int64
	changed  bool // a key or a value has changed since the last take
}

// replace stores the result of a read.
func (m *mirror) replace(list []*mvccpb.KeyValue, revision int64) {
	kvs := make(map[string]*mvccpb.KeyValue, len(list))
	for _, kv := range list {
		kvs[string(kv.Key)] = kv
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changed = m.changed || m.kvs == nil || !maps.EqualFunc(m.kvs, kvs, sameValue)
	m.kvs, m.revision = kvs, revision
	m.signal()
}

// apply stores events. It returns ErrRewound, and stores nothing, if a put doesn't continue its key's versions.
func (m *mirror) apply(events []*mvccpb.Event, revision int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	checked := map[string]bool{}
	for _, ev := range events {
		key := string(ev.Kv.Key)
		if !checked[key] && ev.Type == mvccpb.Event_PUT && ev.Kv.Version != m.kvs[key].GetVersion()+1 {
			return changeset.ErrRewound
		}
		checked[key] = true
	}
	for _, ev := range events {
		key := string(ev.Kv.Key)
		if ev.Type == mvccpb.Event_DELETE {
			m.changed = true
			delete(m.kvs, key)
		} else {
			m.changed = m.changed || !sameValue(m.kvs[key], ev.Kv)
			m.kvs[key] = ev.Kv
		}
		m.signal()
	}
	m.revision = max(m.revision, revision)
	return nil
}

func sameValue(old, kv *mvccpb.KeyValue) bool { return old != nil && bytes.Equal(old.Value, kv.Value) }

func (m *mirror) signal() {
	select {
	case m.written <- struct{}{}:
	default:
	}
}

// take returns the sorted keys, unless they are unchanged since the last call and always is false.
func (m *mirror) take(always bool) (kvs []*mvccpb.KeyValue, revision int64, changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if changed, m.changed = m.changed, false; changed || always {
		kvs = slices.SortedFunc(maps.Values(m.kvs), func(a, b *mvccpb.KeyValue) int { return bytes.Compare(a.Key, b.Key) })
	}
	return kvs, m.revision, changed
}
