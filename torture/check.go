package torture

import (
	"fmt"
	"slices"
	"time"

	lin "github.com/holdfast-db/holdfast/linearizability"
)

// record holds the evidence by which a round is checked.
type record struct {
	Base         []lin.KeyValue
	BaseRevision int64
	Last         int64
	Operations   []lin.Operation
	Watchers     []*watcher
	Members      []memberData
}

// pendingFor is longer than a member and the network can hold a request that its client has given up.
const pendingFor = 30 * time.Second

// pending returns the recent ambiguous writes whose values are not in the log. Such a write may still take effect in the
// next round: a member forwards a request to each new leader until its own timeout, which is longer than the client's.
func (r *record) pending(now int64) []lin.Operation {
	applied := map[string]bool{}
	for _, c := range r.Members[0].Log {
		applied[c.KV.Value] = !c.Deleted
	}
	return slices.DeleteFunc(slices.Clone(r.Operations), func(op lin.Operation) bool {
		requests := slices.Concat([]lin.Request{op.Request}, op.Request.Then, op.Request.Else)
		return op.Response.Outcome != lin.Ambiguous || time.Duration(now-op.Call) > pendingFor ||
			slices.ContainsFunc(requests, func(r lin.Request) bool { return r.Kind == lin.Put && applied[r.Value] })
	})
}

// The checks in this file need no model of the store and no order of operations. They are short enough to be seen to be
// right, and share no code with package linearizability, which judges the same record by other means.
var checks = []struct {
	name  string
	check func(*record) error
}{
	{"acknowledged", checkAcknowledged},
	{"no phantom writes", checkNothingInvented},
	{"members", checkMembers},
	{"state", checkState},
	{"watches", checkWatchers},
	{"disks", checkDisks},
}

// checkDisks checks that no member has rejoined. No fault of a round loses synced data, so a rejoin means that recovery
// misjudged a disk, or hides a state divergence from checkMembers.
func checkDisks(r *record) error {
	for _, m := range r.Members {
		if m.SetAside {
			return fmt.Errorf("%s has set its data aside, although its disk lost no synced write", m.Member)
		}
	}
	return nil
}

// checkAcknowledged checks that each acknowledged change is in the log, at the revision that the client was given.
func checkAcknowledged(r *record) error {
	at := map[int64][]lin.Change{}
	for _, c := range r.Members[0].Log {
		at[c.KV.Mod] = append(at[c.KV.Mod], c)
	}
	for _, op := range r.Operations {
		if op.Response.Outcome != lin.OK {
			continue
		}
		for _, want := range claimedChanges(op) {
			if !slices.ContainsFunc(at[op.Response.Revision], func(c lin.Change) bool {
				return c.KV.Key == want.KV.Key && c.Deleted == want.Deleted && c.KV.Value == want.KV.Value
			}) {
				return fmt.Errorf("%[2]s acknowledged %[4]v to client %[1]d at revision %[3]d, but the history has %[5]v at that revision",
					op.Client, op.Member, op.Response.Revision, want, at[op.Response.Revision])
			}
		}
	}
	return nil
}

// claimedChanges lists the changes that an acknowledged operation claims to have made.
func claimedChanges(op lin.Operation) []lin.Change {
	if op.Request.Kind != lin.Txn {
		return claimedChange(op.Request, op.Response)
	}
	branch := op.Request.Else
	if op.Response.Succeeded {
		branch = op.Request.Then
	}
	var out []lin.Change
	for i, inner := range branch {
		out = append(out, claimedChange(inner, op.Response.Responses[i])...)
	}
	return out
}

func claimedChange(r lin.Request, response lin.Response) []lin.Change {
	switch {
	case r.Kind == lin.Put:
		return []lin.Change{{KV: lin.KeyValue{Key: r.Key, Value: r.Value}}}
	case r.Kind == lin.Delete && response.Deleted > 0: // of one key: writers delete no ranges
		return []lin.Change{{KV: lin.KeyValue{Key: r.Key}, Deleted: true}}
	}
	return nil
}

// checkNothingInvented checks that the log holds no value twice and none that no client sent or that was refused.
// Writers never use a value twice, so a value that is there twice was applied twice.
func checkNothingInvented(r *record) error {
	sent := map[string]bool{}
	for _, op := range r.Operations {
		for _, request := range slices.Concat([]lin.Request{op.Request}, op.Request.Then, op.Request.Else) {
			if request.Kind == lin.Put {
				sent[request.Value] = true
			}
		}
	}
	seen := map[string]int64{}
	for _, c := range r.Members[0].Log {
		if c.Deleted {
			continue
		}
		if !sent[c.KV.Value] {
			return fmt.Errorf("revision %d put %s=%s, but that write was never sent or was rejected", c.KV.Mod, c.KV.Key, c.KV.Value)
		}
		if first, twice := seen[c.KV.Value]; twice {
			return fmt.Errorf("%s was applied twice: at revisions %d and %d", c.KV.Value, first, c.KV.Mod)
		}
		seen[c.KV.Value] = c.KV.Mod
	}
	return nil
}

// checkMembers checks that all members have the same log, the same keys and the same HashKV.
func checkMembers(r *record) error {
	first := r.Members[0]
	for _, other := range r.Members[1:] {
		if i := firstDifference(first.Log, other.Log); i >= 0 {
			return fmt.Errorf("histories differ at change %d: %s has %v, %s has %v", i, first.Member, at(first.Log, i), other.Member, at(other.Log, i))
		}
		if !slices.Equal(first.State, other.State) {
			return fmt.Errorf("%s and %s hold different keys at revision %d", first.Member, other.Member, r.Last)
		}
		if first.Hash != other.Hash {
			return fmt.Errorf("HashKV at %d: %s %d, %s %d", r.Last, first.Member, first.Hash, other.Member, other.Hash)
		}
	}
	return nil
}

// checkState checks that replaying the log from the base gives the stored keys.
func checkState(r *record) error {
	m := replayFrom(r.Base)
	for _, c := range r.Members[0].Log {
		m.apply(c)
	}
	if want := m.sorted(); !slices.Equal(want, r.Members[0].State) {
		return fmt.Errorf("a replay of the history (%d keys) differs from the store (%d keys)", len(want), len(r.Members[0].State))
	}
	return nil
}

// checkWatchers checks that each watcher received all changes of its keys, each once, in order, with the previous
// value.
func checkWatchers(r *record) error {
	m := replayFrom(r.Base)
	var all []lin.Change
	for _, c := range r.Members[0].Log {
		c.Prev = m.apply(c)
		all = append(all, c)
	}
	for i, w := range r.Watchers {
		want := slices.DeleteFunc(slices.Clone(all), func(c lin.Change) bool { return !w.covers(c.KV.Key) })
		got := w.changes()
		if n := firstDifference(want, got); n >= 0 {
			return fmt.Errorf("watcher %d of [%q, %q), event %d of %d: received %v, want %v", i, w.key, w.end, n, len(want), at(got, n), at(want, n))
		}
	}
	return nil
}

func (w *watcher) covers(key string) bool {
	if w.end == "" {
		return key == w.key
	}
	return key >= w.key && key < w.end
}

// changes returns all changes that the watcher received, over all its streams.
func (w *watcher) changes() (out []lin.Change) {
	for _, s := range w.streams {
		for _, r := range s.Responses {
			out = append(out, r.Changes...)
		}
	}
	return out
}

// firstDifference returns the index of the first change that differs, −1 if none does.
func firstDifference(a, b []lin.Change) int {
	for i := range max(len(a), len(b)) {
		if i >= len(a) || i >= len(b) || !sameChange(a[i], b[i]) {
			return i
		}
	}
	return -1
}

func sameChange(a, b lin.Change) bool {
	if a.KV != b.KV || a.Deleted != b.Deleted || (a.Prev == nil) != (b.Prev == nil) {
		return false
	}
	return a.Prev == nil || *a.Prev == *b.Prev
}

func at(log []lin.Change, i int) any {
	if i >= len(log) {
		return "nothing"
	}
	return log[i]
}
