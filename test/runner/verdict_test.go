package runner

import (
	"context"
	"io"
	"maps"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// fakeMember responds to linearizable reads from one map, and to serializable reads from another. A nil map fails.
type fakeMember struct {
	clientv3.KV
	linearizable, local map[string]string
	putErr, voteErr     error
}

func (m *fakeMember) Put(context.Context, string, string, ...clientv3.OpOption) (*clientv3.PutResponse, error) {
	return nil, m.putErr
}

func (m *fakeMember) Get(_ context.Context, from string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	op, data := clientv3.OpGet(from, options...), m.linearizable
	if op.IsSerializable() {
		data = m.local
	}
	if data == nil {
		return nil, context.DeadlineExceeded
	}
	got := &clientv3.GetResponse{Header: &etcdserverpb.ResponseHeader{}}
	for key, value := range data {
		if end := string(op.RangeBytes()); key >= from && (end == "\x00" || key < end) {
			got.Kvs = append(got.Kvs, &mvccpb.KeyValue{Key: []byte(key), Value: []byte(value)})
		}
	}
	return got, nil
}

func TestEachLossIsDetected(t *testing.T) {
	const first, last = "kept/1", "kept/2"
	for _, c := range []struct {
		name    string
		harm    func(*fakeMember)
		state   string
		missing int
	}{
		{"intact", func(*fakeMember) {}, Serves, 0},
		{"an unacknowledged write survives", func(m *fakeMember) { m.linearizable["kept/3"] = "x" }, Serves, 0},
		{"a losable key survives", func(m *fakeMember) { m.linearizable["losable/3"] = "x" }, Serves, 0},
		{"all keys lost", func(m *fakeMember) { clear(m.linearizable); clear(m.local) }, LacksKeys, 2},
		{"stale read", func(m *fakeMember) { delete(m.linearizable, last) }, LacksKeys, 1},
		{"key only on the peers", func(m *fakeMember) { delete(m.local, first) }, LacksKeys, 1},
		{"key renamed", func(m *fakeMember) { delete(m.local, first); m.local["kept/3"] = Value(first) }, LacksKeys, 1},
		{"another key's value", func(m *fakeMember) { m.linearizable[first] = Value(last) }, LacksKeys, 1},
		{"last byte corrupt", func(m *fakeMember) { m.local[last] = Value(last)[:ValueBytes-1] + "?" }, LacksKeys, 1},
		{"loss before a failed read", func(m *fakeMember) { delete(m.linearizable, last); m.local = nil }, LacksKeys, 1},
		{"loss on a learner", func(m *fakeMember) { delete(m.local, last); m.voteErr = io.EOF }, LacksKeys, 1},
		{"rollback incomplete", func(m *fakeMember) { m.linearizable["undone/3"] = "x" }, NotUndone, 0},
		{"no write", func(m *fakeMember) { m.putErr = io.EOF }, NoWrite, 0},
		{"no linearizable read", func(m *fakeMember) { m.linearizable = nil }, NoRead, 0},
		{"no local read", func(m *fakeMember) { m.local = nil }, NoRead, 0},
		{"no vote", func(m *fakeMember) { m.voteErr = io.EOF }, NoVote, 0},
	} {
		ledger, data := &Ledger{}, map[string]string{first: Value(first), last: Value(last)}
		for key, value := range data {
			ledger.Record(key, value)
		}
		m := &fakeMember{linearizable: data, local: maps.Clone(data)}
		c.harm(m)
		got := examine(t.Context(), m, ledger, "kept/probe", func() error { return m.voteErr })
		if got.State != c.state || got.Missing != c.missing {
			t.Errorf("%s: got %+v, want %q with %d missing keys", c.name, got, c.state, c.missing)
		}
	}
}
