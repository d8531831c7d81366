package changeset

import (
	"context"
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// countingKV counts requests.
type countingKV struct {
	clientv3.KV
	requests int
}

func (c *countingKV) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	c.requests++
	return c.KV.Get(ctx, key, opts...)
}

func (c *countingKV) Txn(ctx context.Context) clientv3.Txn {
	c.requests++
	return c.KV.Txn(ctx)
}

func TestNamedKeysAreReadInBatches(t *testing.T) {
	f := start(t)
	keys := Selection{{Key: "k150/", Prefix: true}}
	for i := range 300 {
		keys = append(keys, Scope{Key: fmt.Sprintf("k%03d", i)})
	}
	f.put("k000", "old")
	to := f.put("k299", "old")
	f.del("k000")
	for _, key := range []string{"k128", "k150/a", "k1500", "k299"} {
		f.put(key, "new")
	}
	counted := &countingKV{KV: f.Client.KV}
	f.Client.KV = counted
	p := must(f.PlanRollback(t.Context(), keys, to, 0, false))
	got := ""
	for _, c := range p.Changes {
		got += c.Kind() + " " + c.Key + ";"
	}
	if got != "add k000;delete k128;delete k150/a;change k299;" || len(p.Empty) != 297 || counted.requests > 10 {
		t.Errorf("got %s with %d empty scopes, in %d requests", got, len(p.Empty), counted.requests)
	}
}
