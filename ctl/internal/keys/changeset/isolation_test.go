package changeset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
)

func under(prefix string) *Scope { return &Scope{Key: prefix, Prefix: true} }

func (f fixture) fill(entries []Entry) (revision int64) {
	for chunk := range slices.Chunk(entries, opsDefault) {
		var puts []clientv3.Op
		for _, e := range chunk {
			puts = append(puts, clientv3.OpPut(e.Key, e.Value))
		}
		revision = must(f.Client.Txn(f.t.Context()).Then(puts...).Commit()).Header.Revision
	}
	return revision
}

// fileImport is a model of an import.
type fileImport struct {
	values map[string]string
	prune  bool
}

func (m fileImport) after(state map[string]string) map[string]string {
	next := map[string]string{}
	if !m.prune {
		maps.Copy(next, state)
	}
	maps.Copy(next, m.values)
	return next
}

// randomImport returns a file that differs from the state in one or two keys.
func randomImport(random *rand.Rand, prefix string, state map[string]string) fileImport {
	m, keys := fileImport{maps.Clone(state), random.IntN(3) > 0}, slices.Sorted(maps.Keys(state))
	for range 1 + random.IntN(2) {
		key := keys[len(keys)-1-random.IntN(4)]
		switch random.IntN(3) {
		case 0:
			delete(m.values, key)
		case 1:
			m.values[key] = fmt.Sprint(random.IntN(2))
		default:
			m.values[fmt.Sprint(prefix, "new", random.IntN(2))] = "v"
		}
	}
	return m
}

func (f fixture) planOf(m fileImport, prefix string) *Plan {
	var entries []Entry
	for key, value := range m.values {
		entries = append(entries, Entry{Key: key, Value: value})
	}
	if !m.prune {
		return must(f.PlanImport(f.t.Context(), entries, nil, false))
	}
	return must(f.PlanImport(f.t.Context(), entries, under(prefix), false))
}

func TestConcurrentImportsAreSerializable(t *testing.T) {
	f, random := start(t), rand.New(rand.NewPCG(1, 2))
	outcomes := map[string]int{}
	for round := range 80 {
		prefix, size := fmt.Sprint(round, "/"), []int{4, 140}[round%2]
		f.fill(numbered(prefix, size))
		before := f.values(prefix, 0)
		a, b := randomImport(random, prefix, before), randomImport(random, prefix, before)
		first, second := f.planOf(a, prefix), f.planOf(b, prefix)
		must(f.Apply(t.Context(), first, ApplyOptions{}))
		r, err := f.Apply(t.Context(), second, ApplyOptions{})
		switch got := f.values(prefix, 0); {
		case err == nil && (maps.Equal(got, b.after(a.after(before))) || maps.Equal(got, a.after(b.after(before)))):
			outcomes["serial"]++
		case errors.As(err, new(*ConflictError)) && maps.Equal(got, a.after(before)):
			outcomes["prevented"]++
		case errors.As(err, new(*MixedError)) && size > opsDefault && r.Applied == len(second.Changes) && !maps.Equal(got, b.after(got)):
			outcomes["reported"]++
		default:
			t.Errorf("round %d: after %v, the plan %v gives %+v, %v", round, first.Changes, second.Changes, r, err)
		}
	}
	if len(outcomes) != 3 {
		t.Errorf("the rounds miss an outcome: %v", outcomes)
	}
}

func TestChangeOfAnUnchangedKeyIsAConflict(t *testing.T) {
	f, ctx := start(t), t.Context()
	lease := clientv3.WithLease(must(f.Client.Grant(ctx, 3600)).ID)
	pattern := func(p string) Selection { return Selection{must(ParsePattern(p + "*"))} }
	prefix := func(p string) Selection { return Selection{*under(p)} }
	put := func(key string) { f.put(key, "theirs") }
	del := func(key string) { f.del(key) }
	for i, c := range []struct {
		keys    int
		scope   func(prefix string) Selection
		other   func(key string)
		key     string
		written bool
	}{
		{3, prefix, del, "002", false},
		{3, prefix, func(key string) { f.put(key, "v", lease) }, "002", false},
		{200, prefix, put, "199", false},
		{200, prefix, del, "199", true},
		{3, pattern, put, "002", false},
		{3, pattern, put, "new", true},
		{3, func(p string) Selection { return Selection{{Key: p + "000"}, {Key: p + "absent"}} }, put, "absent", true},
		{3, func(p string) Selection { return Selection{*under(p + "0"), *under(p + "quiet/")} }, put, "quiet/new", true},
	} {
		name := fmt.Sprint(i, "/")
		to := f.fill(numbered(name, c.keys))
		f.put(name+"000", "bad")
		p := must(f.PlanRollback(ctx, c.scope(name), to, 0, false))
		c.other(name + c.key)
		_, err := f.Apply(ctx, p, ApplyOptions{})
		want := error(&ConflictError{[]string{name + c.key}})
		if c.written {
			want = &MixedError{[]string{name + c.key}}
		}
		if written := f.values(name, 0)[name+"000"] == "v"; err == nil || err.Error() != want.Error() || written != c.written {
			t.Errorf("case %d: written: %v, error: %v; want %v", i, written, err, want)
		}
	}
}

// busy returns a store whose every conditional transaction is preceded by a call of other.
func (f fixture) busy(other func()) fixture {
	precede := func(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn, call grpc.UnaryInvoker, opts ...grpc.CallOption) error {
		if txn, _ := request.(*pb.TxnRequest); len(txn.GetCompare()) > 0 {
			other()
		}
		return call(ctx, method, request, reply, conn, opts...)
	}
	return connect(f.t, clientv3.Config{Endpoints: f.Client.Endpoints(), DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(precede)}})
}

func TestHarmlessWritesAreNoConflict(t *testing.T) {
	f, ctx := start(t), t.Context()
	lease := clientv3.WithLease(must(f.Client.Grant(ctx, 3600)).ID)
	for name, other := range map[string]func(prefix string){
		"heartbeat/":  func(p string) { f.put(p+"session", fmt.Sprint(f.put("clock", "")), lease) },
		"locks/":      func(p string) { f.put(fmt.Sprint(p, "lock/", f.put("clock", "")), "", lease) },
		"expiry/":     func(p string) { f.del(p + "session") },
		"same value/": func(p string) { f.put(p+"001", "v") },
	} {
		entries := append(numbered(name, 3), Entry{Key: name + "session", Value: "v"})
		f.fill(entries)
		f.put(name+"session", "v", lease)
		entries[0].Value = "new"
		r, err := f.busy(func() { other(name) }).Apply(ctx, must(f.PlanImport(ctx, entries, under(name), false)), ApplyOptions{})
		if err != nil || r.Steps != 1 || f.values(name, 0)[name+"000"] != "new" {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
}

// The new lock fails the first attempt. A later plan would create the expired key, which the user hasn't confirmed.
func TestRetryWritesOnlyThePlannedChanges(t *testing.T) {
	f, ctx := start(t), t.Context()
	lease := clientv3.WithLease(must(f.Client.Grant(ctx, 3600)).ID)
	for _, prefix := range []string{"rollback/", "prune/", "import/"} {
		entries := append(numbered(prefix, 2), Entry{Key: prefix + "service", Value: "old"})
		to := f.fill(entries)
		f.put(prefix+"000", "bad")
		f.put(prefix+"service", "running", lease)
		p := must(f.PlanRollback(ctx, Selection{*under(prefix)}, to, 0, false))
		if prefix != "rollback/" {
			p = must(f.PlanImport(ctx, entries, map[string]*Scope{"prune/": under(prefix)}[prefix], false))
		}
		f.del(prefix + "service")
		f.put(prefix+"lock", "held", lease)
		f.put(prefix+"001", "v")
		r, err := f.Apply(ctx, p, ApplyOptions{})
		want := map[string]string{prefix + "000": "v", prefix + "001": "v", prefix + "lock": "held"}
		if got := f.values(prefix, 0); err != nil || r.Applied != 1 || !maps.Equal(got, want) {
			t.Errorf("%s: %+v, %v, keys %v", prefix, r, err, got)
		}
	}
}

func TestUnchangedKeysTakeNoRoomFromChanges(t *testing.T) {
	f, ctx := start(t), t.Context()
	long := []Entry{{Key: "bytes/" + strings.Repeat("k", 700<<10), Value: "v"}}
	for prefix, c := range map[string]struct{ unchanged, changed []Entry }{
		"count/": {numbered("count/old", 100), numbered("count/new", opsDefault-1)},
		"bytes/": {long, []Entry{{Key: "bytes/new", Value: strings.Repeat("v", 1<<20)}}},
	} {
		f.fill(c.unchanged)
		r, err := f.Apply(ctx, must(f.PlanImport(ctx, slices.Concat(c.unchanged, c.changed), under(prefix), false)), ApplyOptions{})
		if err != nil || r.Steps != 1 || len(f.values(prefix, 0)) != len(c.unchanged)+len(c.changed) {
			t.Errorf("%s: %+v, %v", prefix, r, err)
		}
	}
}

func TestStepsAreReadBack(t *testing.T) {
	f, ctx := start(t), t.Context()
	for key, mixed := range map[string]bool{"000": false, "unchanged": true} {
		prefix := key + "/"
		f.put(prefix+"unchanged", "v")
		p := must(f.PlanImport(ctx, append(numbered(prefix, 200), Entry{Key: prefix + "unchanged", Value: "v"}), under(prefix), false))
		r, err := f.Apply(ctx, p, ApplyOptions{Steps: true, Progress: func(int, int) { f.put(prefix+key, "theirs") }})
		if errors.As(err, new(*MixedError)) != mixed || !mixed && (err != nil || !slices.Equal(r.Overwritten, []string{prefix + key})) {
			t.Errorf("%s: %+v, %v", key, r, err)
		}
	}
}

func TestFailedReadBackIsNoSuccess(t *testing.T) {
	f, ctx := start(t), t.Context()
	to := f.put("p/a", "old")
	f.put("p/a", "new")
	p := must(f.PlanRollback(ctx, Selection{must(ParsePattern("p/*"))}, to, 0, false))
	must(f.Client.Compact(ctx, f.put("other", "")))
	if r, err := f.Apply(ctx, p, ApplyOptions{}); !errors.As(err, new(*RevisionError)) || r.Applied != 1 {
		t.Errorf("got %+v, %v", r, err)
	}
}
