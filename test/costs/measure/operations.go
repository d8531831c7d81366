package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/holdfast-db/holdfast/member/auth"
	"github.com/holdfast-db/holdfast/member/replica"
	"github.com/holdfast-db/holdfast/member/state"
	"github.com/holdfast-db/holdfast/mvcc"
)

// operation is one case of a row of the table.
type operation struct {
	row, name string
	run       func(w *world)
	prepare   func(w *world) // if set, runs unmeasured before each run
	elsewhere bool           // measure the member that doesn't respond
	runs      int            // 2 by default
}

// cheapest returns the lowest cost of several runs. A single run may fill a cache, or allocate a chunk for later writes.
func (op operation) cheapest(w *world) cost {
	least := cost{math.MaxUint64, math.MaxUint64}
	for range cmp.Or(op.runs, 2) {
		if op.prepare != nil {
			op.prepare(w)
			w.catchUp()
		}
		w.holding = true
		var c cost
		if op.elsewhere {
			op.run(w)
			c = costOf(w.catchUp)
		} else {
			c = costOf(func() { op.run(w) })
			w.catchUp()
		}
		least = cost{min(least.blocks, c.blocks), min(least.bytes, c.bytes)}
	}
	return least
}

// operations returns all cases. Those that discard history come last.
func operations() []operation {
	return slices.Concat(ranges(), comparisons(), writes(), leases(), watches(), authChanges(), maintenance())
}

// rangeRequests generates the combinations of a range's options. A Revision of 1 stands for world.past.
func rangeRequests() []mvcc.RangeRequest {
	all := []mvcc.RangeRequest{{Key: []byte("r/"), End: []byte("r0")}}
	vary := func(values int, set func(q *mvcc.RangeRequest, value int)) {
		for _, q := range slices.Clone(all) {
			for value := 1; value < values; value++ {
				set(&q, value)
				all = append(all, q)
			}
		}
	}
	vary(5, func(q *mvcc.RangeRequest, v int) { q.SortTarget = mvcc.SortTarget(v) })
	vary(3, func(q *mvcc.RangeRequest, v int) { q.SortOrder = mvcc.SortOrder(v) })
	vary(2, func(q *mvcc.RangeRequest, _ int) { q.MaxModRevision = 1 })
	for i := range all {
		all[i].Limit = 3
	}
	all = append(all, mvcc.RangeRequest{Key: []byte(hotKey)}, mvcc.RangeRequest{Key: []byte("r/"), End: []byte("r0")},
		mvcc.RangeRequest{Key: []byte("r/"), End: []byte("r0"), CountOnly: true},
		mvcc.RangeRequest{Key: []byte("r/"), End: []byte("r0"), SortTarget: mvcc.SortByMod, KeysOnly: true})
	vary(2, func(q *mvcc.RangeRequest, _ int) { q.Revision = 1 })
	return all
}

func rowOf(q mvcc.RangeRequest) string {
	switch {
	case q.End == nil:
		return "get of one key"
	case q.CountOnly:
		return "count"
	case q.Limit == 0:
		return "range without a limit"
	case q.MaxModRevision != 0 || q.SortTarget != mvcc.SortByKey:
		return "range with a limit, filtered or sorted by another field"
	}
	return "range with a limit, in either key order"
}

// ranges runs each range alone and in a transaction that writes.
func ranges() (all []operation) {
	for _, request := range rangeRequests() {
		at := func(w *world) *mvcc.RangeRequest { q := request; q.Revision *= w.past; return &q }
		read := func(w *world) {
			view, q := w.ask(&replica.Request{Kind: replica.Read}).View, at(w)
			check(view.PermitRange(caller("app"), q.Key, q.End))
			_, err := view.KV.Range(q)
			check(err)
		}
		txn := func(w *world) {
			w.write("app", &mvcc.TxnRequest{Success: []mvcc.Op{{Put: put("x")}, {Txn: &mvcc.TxnRequest{Success: []mvcc.Op{{Range: at(w)}}}}}})
		}
		name := fmt.Sprintf("%+v", request)
		all = append(all, operation{row: rowOf(request), name: name, run: read},
			operation{row: rowOf(request), name: name + " in a transaction", run: txn},
			operation{row: "range in a transaction, at a member that doesn't respond", name: name, run: txn, elsewhere: true})
	}
	return all
}

// command returns the case in which a user sends the commands. Each run has a new number for names and IDs.
func command(row, name, user string, commands func(n int) []state.Body) operation {
	return operation{row: row, name: name, run: func(w *world) { w.write(user, commands(w.unique())...) }}
}

func just(commands ...state.Body) func(int) []state.Body {
	return func(int) []state.Body { return commands }
}

func comparisons() (all []operation) {
	for target := mvcc.CompareVersion; target <= mvcc.CompareLease; target++ {
		for _, row := range []string{"comparison of one key", "comparison of a range"} {
			c := mvcc.Compare{Key: []byte(hotKey), Target: target, Op: mvcc.CompareNotEqual, Number: -1}
			if row == "comparison of a range" {
				c.Key, c.End = []byte("r/"), []byte("r0")
			}
			txn := &mvcc.TxnRequest{Compare: []mvcc.Compare{c}, Success: []mvcc.Op{{Put: put("x")}}}
			all = append(all, command(row, fmt.Sprintf("%+v", c), "app", just(txn)))
		}
	}
	return all
}

func writes() (all []operation) {
	for options := range 16 {
		q := &mvcc.PutRequest{Key: []byte(hotKey), PrevKV: options&1 != 0, IgnoreValue: options&2 != 0, IgnoreLease: options&4 != 0}
		if options&8 != 0 && !q.IgnoreLease {
			q.Lease = 1
		}
		all = append(all, command("put", fmt.Sprintf("%+v", q), "app", just(q)))
	}
	for _, prev := range []bool{false, true} {
		for _, q := range []*mvcc.DeleteRangeRequest{{Key: []byte(hotKey), PrevKV: prev}, {Key: []byte("r/"), End: []byte("r/i"), PrevKV: prev}} {
			all = append(all, command("delete", fmt.Sprintf("%+v", q), "app", just(q, put(hotKey))))
		}
	}
	return append(all, command("put", "new key", "app", func(n int) []state.Body { return []state.Body{put(scattered("r/n", n))} }))
}

func leases() []operation {
	request := func(kind replica.RequestKind) func(*world) {
		return func(w *world) { w.ask(&replica.Request{Kind: kind, Lease: 1}) }
	}
	const row = "lease grant, renewal, time to live or revocation"
	return []operation{
		{row: row, name: "renewal", run: request(replica.KeepAlive)},
		{row: row, name: "time to live", run: request(replica.TimeToLive)},
		command(row, "grant and revocation", "app", func(n int) []state.Body {
			id := int64(n)
			return []state.Body{&state.LeaseGrantRequest{ID: id, TTL: 10}, &mvcc.PutRequest{Key: []byte("y"), Lease: id}, &state.LeaseRevokeRequest{ID: id}}
		}),
		{row: "idle member", name: "tick", run: func(w *world) { w.tick(replica.ToCore); w.tick(replica.ToApply) }},
	}
}

func watches() (all []operation) {
	for options := range 8 {
		q := mvcc.WatchRequest{Key: []byte(hotKey), PrevKV: options&1 != 0}
		if options&2 != 0 {
			q.Key, q.End = []byte("r/"), []byte("r0")
		}
		var start int64
		op := operation{row: "watch: creation, event and cancellation", name: fmt.Sprintf("%+v", q), run: func(w *world) {
			q.StartRevision = start
			stream := w.watch(math.MaxInt32, q)
			w.write("app", put(hotKey))
			w.post(replica.WatchProgressEvent{Stream: stream}, replica.WatchCancelEvent{Stream: stream}, replica.WatchCloseEvent{Stream: stream})
		}}
		if options&4 != 0 {
			op.row, op.prepare = "watch from a past revision", func(w *world) {
				start = w.revision() + 1
				w.write("app", slices.Repeat([]state.Body{put("r/event")}, 20)...)
			}
		}
		all = append(all, op)
	}
	return all
}

func authChanges() []operation {
	change := func(row, name string, changes func(name string) []state.Body) operation {
		return command(row, name, auth.Root, func(n int) []state.Body { return changes(fmt.Sprint("new", n)) })
	}
	revoke := func(role, prefix string) state.Body {
		p := grant(role, prefix).Permission
		return &auth.RoleRevoke{Role: role, Key: p.Key, End: p.End}
	}
	const other = "change to a user or role without watchers"
	return []operation{
		change(other, "role", func(name string) []state.Body {
			return []state.Body{&auth.RoleAdd{Name: name}, grant(name, "k"), revoke(name, "k")}
		}),
		change(other, "user", func(name string) []state.Body {
			return slices.Concat([]state.Body{&auth.UserAdd{Name: name}}, newRole(name, name),
				[]state.Body{&auth.UserPassword{Name: name}, &auth.UserRevoke{User: name, Role: name}, &auth.UserDelete{Name: name}})
		}),
		change("deletion of a role", "", func(name string) []state.Body {
			return []state.Body{&auth.RoleAdd{Name: name}, &auth.RoleDelete{Name: name}}
		}),
		change("grant to a user or role, with the user's next request", "", func(name string) []state.Body {
			return append(newRole("app", name), grant("app", "~"+name))
		}).then(func(w *world) { w.write("app", put("x")) }),
		change("revocation from a user or role", "", func(name string) []state.Body {
			return append(newRole("app", name), &auth.UserRevoke{User: "app", Role: name}, grant("app", "~"), revoke("app", "~"))
		}),
	}
}

// then returns the case in which f runs after op.
func (op operation) then(f func(*world)) operation {
	first := op.run
	op.run = func(w *world) { first(w); f(w) }
	return op
}

func maintenance() []operation {
	compact := func(w *world, rev int64) { w.write(auth.Root, &state.CompactRequest{Revision: rev}) }
	overwrite := func(w *world) {
		w.write("app", put(hotKey), put(scattered("r/z", w.unique()%20)))
		compact(w, w.revision())
	}
	restart := func(w *world) { w.other.restart(); w.catchUp() }
	return []operation{
		{row: "compaction of a long history", runs: 1, run: func(w *world) { compact(w, w.past/2); compact(w, w.past) }},
		// The first run compacts what the other cases have written, and the second computes the CRCs of the result.
		{row: "compaction of a few changes", runs: 4, run: overwrite},
		{row: "snapshot", elsewhere: true, run: func(w *world) { w.write("app", put("x")) }, prepare: func(w *world) {
			w.other.config.SnapshotLogBytes, w.other.config.CatchUpEntries = 1, 1
			restart(w)
		}},
		{row: "restart", run: restart},
	}
}
