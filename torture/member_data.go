package torture

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/holdfast-db/holdfast/internal/testbed/proc"
	lin "github.com/holdfast-db/holdfast/linearizability"
)

// memberData is one member's data of a round, read after all faults have ended.
type memberData struct {
	Member   string
	Log      []lin.Change   // every change after the base revision, in order
	State    []lin.KeyValue // all keys at the end, from the member's own store
	Hash     uint32         // HashKV at the end
	SetAside bool           // the data directory has set-aside data
}

// readKeys reads all keys, and the revision at which it did, with a linearizable read.
func readKeys(ctx context.Context, c *clientv3.Client) (kvs []lin.KeyValue, revision int64, err error) {
	r, err := c.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, 0, fmt.Errorf("torture: reading all keys: %w", err)
	}
	for _, kv := range r.Kvs {
		kvs = append(kvs, *keyValue(kv))
	}
	return kvs, r.Header.Revision, nil
}

// readMember reads a member's data on the revisions (base, last]. HashKV needs the administrator's client.
func readMember(ctx context.Context, m *proc.Member, c, admin *clientv3.Client, base, last int64) (memberData, error) {
	e := memberData{Member: m.Name}
	if _, err := c.Get(ctx, prefix+"any"); err != nil { // linearizable: when it returns, the member has applied all writes
		return e, fmt.Errorf("torture: %s is not serving: %w", m.Name, err)
	}
	var err error
	if e.Log, err = changes(ctx, c, base, last); err != nil {
		return e, fmt.Errorf("torture: reading the history of %s: %w", m.Name, err)
	}
	state, err := c.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithSerializable(), clientv3.WithRev(last))
	if err != nil {
		return e, fmt.Errorf("torture: reading the keys of %s: %w", m.Name, err)
	}
	for _, kv := range state.Kvs {
		e.State = append(e.State, *keyValue(kv))
	}
	hash, err := admin.HashKV(ctx, m.ClientURL, last)
	if err != nil {
		return e, fmt.Errorf("torture: HashKV of %s: %w", m.Name, err)
	}
	_, err = os.Stat(filepath.Join(m.FilesDir(), "set-aside"))
	e.Hash, e.SetAside = hash.Hash, err == nil
	return e, nil
}

// changes reads all changes in (base, last] from a member's history. The last revision may have changed none of the
// writers' keys, so progress notifications show when it is passed.
func changes(ctx context.Context, c *clientv3.Client, base, last int64) ([]lin.Change, error) {
	if last <= base {
		return nil, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	responses := c.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(base+1))
	ask := time.NewTicker(20 * time.Millisecond)
	defer ask.Stop()
	var out []lin.Change
	for {
		select {
		case r, open := <-responses:
			if !open {
				return nil, fmt.Errorf("the watch was closed after %d changes: %w", len(out), ctx.Err())
			}
			if err := r.Err(); err != nil {
				return nil, err
			}
			for _, e := range r.Events {
				out = append(out, change(e))
			}
			if r.IsProgressNotify() && r.Header.Revision >= last || len(out) > 0 && out[len(out)-1].KV.Mod >= last {
				return out, nil
			}
		case <-ask.C:
			_ = c.RequestProgress(ctx) // the next tick repeats it
		}
	}
}
