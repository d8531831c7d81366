package linearizability

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

const valuesCheck = "values"

// checkValues decides whether a history is linearizable from its keys and values alone. Unlike the per-key check, it
// runs each operation whole on the reference model, so Holds is a proof. Keys that no operation connects are searched
// separately. The verdict is Unknown if the history makes a claim that values can't confirm.
func checkValues(h *History, k *keyedHistory, options *Options) Verdict {
	verdict := holds(valuesCheck)
	needed, leased := k.needed(), leasedKeys(h)
	for _, g := range groupsOf(h) {
		if v := g.searchable(h, leased); v.Failed() {
			verdict = v
			continue
		}
		s := g.search(h)
		lean := slices.DeleteFunc(slices.Clone(s.moves), func(m move[*State]) bool { return m.optional && !needed[m.operation] })
		switch s.decide(options.Context, lean, options.PerKeyTimeout) {
		case Violated:
			v := violated(valuesCheck, s.members(), "no order of the %d operations on %s explains their responses", len(s.moves), g)
			s.locate(options.Context, h, &v)
			return v
		case Unknown:
			verdict = unknown(valuesCheck, nil, "%s for the %d operations on %s", stopped(options.Context, options.PerKeyTimeout), len(s.moves), g)
		}
	}
	if verdict.Failed() {
		return verdict
	}
	return uncheckedClaim(h)
}

// uncheckedClaim is Unknown if a part of the history needs the order of revisions, and Holds otherwise.
func uncheckedClaim(h *History) Verdict {
	const rest = "the linearizable operations are correct, but "
	for i := range h.Operations {
		op := &h.Operations[i]
		switch r := &op.Response; {
		case r.Outcome == OK && anyRequest(&op.Request, readsThePast):
			return unknown(valuesCheck, []int{i}, rest+"a serializable read or a read at a revision can't be checked by values alone")
		case r.Outcome == Failed && (r.Error == ErrorCompacted || r.Error == ErrorFuture):
			return unknown(valuesCheck, []int{i}, rest+"the error %q can't be checked by values alone", r.Error)
		}
	}
	if len(h.Watches) > 0 {
		return unknown(valuesCheck, nil, rest+"watches can't be checked by values alone")
	}
	return holds(valuesCheck)
}

func readsThePast(r *Request) bool { return r.Kind == Range && (r.Serializable || r.Revision > 0) }

// anyRequest reports whether f is true for r or for a request inside r.
func anyRequest(r *Request, f func(*Request) bool) bool {
	if f(r) {
		return true
	}
	for _, branch := range [...][]Request{r.Then, r.Else} {
		for i := range branch {
			if anyRequest(&branch[i], f) {
				return true
			}
		}
	}
	return false
}

// searchable is Unknown if the group's state depends on more than values, and Holds otherwise.
func (g *group) searchable(h *History, leased map[string]bool) Verdict {
	for _, key := range g.keys {
		if leased[key] {
			return unknown(valuesCheck, nil, "%q is attached to a lease, whose expiry can't be checked by values alone", key)
		}
	}
	comparesNumbers := func(r *Request) bool {
		return slices.ContainsFunc(r.Compares, func(c Compare) bool {
			return c.Target != TargetValue && c.Target != TargetLease && c.Number > 0
		})
	}
	for _, i := range g.operations {
		if anyRequest(&h.Operations[i].Request, comparesNumbers) {
			return unknown(valuesCheck, []int{i}, "a comparison of a revision or version can't be checked by values alone")
		}
	}
	return holds(valuesCheck)
}

// search returns the search over the group's keys.
func (g *group) search(h *History) *search[*State] {
	s := &search[*State]{initial: NewState(1, nil), oneKey: len(g.keys) == 1}
	s.equal = func(a, b *State) bool { return a == b || maps.Equal(a.kvs, b.kvs) }
	for _, kv := range g.base {
		s.initial.set(valueOnly(kv))
	}
	for _, i := range g.operations {
		op := &h.Operations[i]
		m := move[*State]{operation: i, call: op.Call, returned: op.Return, apply: op.applyValues}
		if op.Response.Outcome == Ambiguous {
			m.optional, m.effect = true, effectOfRequest(&op.Request)
		}
		s.moves = append(s.moves, m)
	}
	return s
}

// effectOfRequest is equal for equal requests. It is empty for a request that JSON can't represent exactly.
func effectOfRequest(r *Request) string {
	b, err := json.Marshal(r)
	if _, lossy := invalidText(reflect.ValueOf(r)); err != nil || lossy {
		return ""
	}
	return string(b)
}

// valueOnly gives all keys the same revisions and version, so that states with equal values are equal.
func valueOnly(kv KeyValue) KeyValue {
	return KeyValue{Key: kv.Key, Value: kv.Value, Create: 1, Mod: 1, Version: 1}
}

// applyValues runs the operation on a state of valueOnly keys.
func (op *Operation) applyValues(s *State) (bool, *State) {
	expected, changes, possible := s.Try(&op.Request)
	if !possible || op.Response.Outcome == OK && !sameValues(&op.Request, &expected, &op.Response) {
		return false, s
	}
	if len(changes) == 0 {
		return true, s
	}
	next := s.Clone()
	for _, c := range changes {
		if c.Deleted {
			next.remove(c.KV.Key)
		} else {
			next.set(valueOnly(c.KV))
		}
	}
	return true, next
}

// sameValues compares a response with the model's, except for revisions, versions and the parts that were not recorded.
func sameValues(r *Request, expected, got *Response) bool {
	if readsThePast(r) {
		return true
	}
	same := func(a, b KeyValue) bool { return a.Key == b.Key && a.Value == b.Value }
	counted := expected.Count == got.Count && expected.More == got.More || got.lacksCount() && (expected.More || !got.More)
	if !counted || expected.Deleted != got.Deleted || expected.Succeeded != got.Succeeded || len(got.Responses) > len(expected.Responses) ||
		!slices.EqualFunc(expected.KVs, got.KVs, same) || !slices.EqualFunc(expected.Prev, got.Prev, same) {
		return false
	}
	for i := range got.Responses {
		if !sameValues(&r.branch(got.Succeeded)[i], &expected.Responses[i], &got.Responses[i]) {
			return false
		}
	}
	return true
}
