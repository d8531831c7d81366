package linearizability

import (
	"maps"
	"slices"
)

// projector splits operations into steps of single keys. A step constrains its key no more than the operation does, so
// a projection of a linearizable history is linearizable.
type projector struct {
	h        *History
	universe []string // every key that is named anywhere, sorted
	steps    map[string][]*step
}

func projectKeys(h *History) *keyedHistory {
	p := &projector{h: h, universe: universeOf(h), steps: map[string][]*step{}}
	for i := range h.Operations {
		op := &h.Operations[i]
		switch {
		case op.Response.Outcome == OK && branchesKnown(&op.Request, &op.Response):
			p.known(i, &op.Request, &op.Response)
		case op.Response.Outcome != Failed:
			p.maybeApplied(i, &op.Request, nil)
		}
	}
	for key := range leasedKeys(h) {
		delete(p.steps, key)
	}
	k := &keyedHistory{steps: p.steps, base: map[string]cell{}, keys: slices.Sorted(maps.Keys(p.steps)), byKey: map[string][]move[cell]{}, lean: map[string][]move[cell]{}}
	for _, kv := range h.Base {
		k.base[kv.Key] = cell{true, kv.Value}
	}
	for key, steps := range p.steps {
		k.byKey[key], k.lean[key] = bound(h, k.base[key], steps)
	}
	return k
}

// branchesKnown reports whether a response shows the branch of every nested transaction that ran.
func branchesKnown(r *Request, response *Response) bool {
	branch := r.branch(response.Succeeded)
	for j := range branch {
		if branch[j].Kind == Txn && (j >= len(response.Responses) || !branchesKnown(&branch[j], &response.Responses[j])) {
			return false
		}
	}
	return true
}

// universeOf lists the keys of puts and base. Other keys never exist, and a
// reply that shows one is left to the witness.
func universeOf(h *History) []string {
	keys := map[string]bool{}
	for _, kv := range h.Base {
		keys[kv.Key] = true
	}
	eachPut(h, func(r *Request) { keys[r.Key] = true })
	return slices.Sorted(maps.Keys(keys))
}

// leasedKeys may vanish without an operation, at any time; the witness sees
// when, by revisions, but values alone would allow anything.
func leasedKeys(h *History) map[string]bool {
	keys := map[string]bool{}
	for _, kv := range h.Base {
		if kv.Lease != 0 {
			keys[kv.Key] = true
		}
	}
	eachPut(h, func(r *Request) {
		if r.Lease != 0 {
			keys[r.Key] = true
		}
	})
	return keys
}

// eachPut visits every put of a history, also those inside transactions.
func eachPut(h *History, visit func(*Request)) {
	var walk func(r *Request)
	walk = func(r *Request) {
		if r.Kind == Put {
			visit(r)
		}
		for i := range r.Then {
			walk(&r.Then[i])
		}
		for i := range r.Else {
			walk(&r.Else[i])
		}
	}
	for i := range h.Operations {
		walk(&h.Operations[i].Request)
	}
}

// within lists keys of the universe in [key, end), at most keysPerRangeMax,
// spread, starting elsewhere for each operation.
func (p *projector) within(operation int, key, end string) []string {
	if end == "" {
		return []string{key}
	}
	from, _ := slices.BinarySearch(p.universe, key)
	to := len(p.universe)
	if end != "\x00" {
		to, _ = slices.BinarySearch(p.universe, end)
	}
	if to <= from {
		return nil
	}
	all := p.universe[from:to]
	if len(all) <= keysPerRangeMax {
		return all
	}
	some := make([]string, 0, keysPerRangeMax)
	for i := range keysPerRangeMax {
		some = append(some, all[(operation+i*len(all)/keysPerRangeMax)%len(all)])
	}
	return some
}

func (p *projector) add(s *step) { p.steps[s.key] = append(p.steps[s.key], s) }

// known projects an operation whose reply we have.
func (p *projector) known(i int, r *Request, response *Response) {
	switch r.Kind {
	case Put:
		s := &step{key: r.Key, operation: i, write: true, after: cell{true, r.Value}}
		if r.PrevKV {
			s.saw(response.Prev, r.Key)
		}
		if r.IgnoreValue { // the value stays, and there was one
			found := true
			s.write, s.presence = false, &found
		}
		p.add(s)
	case Range:
		p.knownRange(i, r, response)
	case Delete:
		p.knownDelete(i, r, response)
	case Txn:
		p.knownTxn(i, r, response)
	}
}

// saw records the value that a reply shows, or that it shows none.
func (s *step) saw(kvs []KeyValue, key string) {
	s.before = &cell{}
	for _, kv := range kvs {
		if kv.Key == key {
			s.before = &cell{true, kv.Value}
		}
	}
}

// knownRange leaves out reads that may be stale, and reads of the past.
func (p *projector) knownRange(i int, r *Request, response *Response) {
	if r.Serializable || r.Revision > 0 || r.CountOnly && r.End != "" {
		return
	}
	shown := map[string]*KeyValue{}
	for j := range response.KVs {
		shown[response.KVs[j].Key] = &response.KVs[j]
	}
	last := ""
	more := response.More || response.lacksCount() && int64(len(response.KVs)) == r.Limit
	if more && len(response.KVs) > 0 {
		last = response.KVs[len(response.KVs)-1].Key
	}
	for _, key := range p.within(i, r.Key, r.End) {
		if more && key > last {
			continue // the answer shows nothing beyond the limit
		}
		s := &step{key: key, operation: i}
		kv := shown[key]
		present := kv != nil || r.CountOnly && response.Count > 0
		switch {
		case r.KeysOnly || r.CountOnly:
			s.presence = &present
		case present:
			s.before = &cell{true, kv.Value}
		default:
			s.before = &cell{}
		}
		p.add(s)
	}
}

func (p *projector) knownDelete(i int, r *Request, response *Response) {
	if r.End == "" {
		present := response.Deleted > 0
		s := &step{key: r.Key, operation: i, write: true}
		if r.PrevKV {
			s.saw(response.Prev, r.Key)
		} else {
			s.presence = &present
		}
		p.add(s)
		return
	}
	// Here every key matters: one that is left out would stay present.
	from, _ := slices.BinarySearch(p.universe, r.Key)
	for _, key := range p.universe[from:] {
		if !inRange(key, r.Key, r.End) {
			break
		}
		s := &step{key: key, operation: i, write: true}
		if r.PrevKV {
			s.saw(response.Prev, key)
		}
		p.add(s)
	}
}

// knownTxn combines a transaction's comparisons and operations on a key into one step, because no other operation may
// come between a comparison and its write.
func (p *projector) knownTxn(i int, r *Request, response *Response) {
	part := &projector{h: p.h, universe: p.universe, steps: map[string][]*step{}}
	for _, g := range guardsOf(r, response.Succeeded) {
		part.add(&step{key: g.compare.Key, operation: i, guards: []test{g}})
	}
	branch := r.branch(response.Succeeded)
	for j := range branch {
		if j < len(response.Responses) {
			part.known(i, &branch[j], &response.Responses[j])
			continue
		}
		for _, s := range p.writesOf(i, &branch[j]) { // the request ran, but its response was not recorded
			part.add(s)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(part.steps)) {
		p.add(merge(part.steps[key]))
	}
}

// merge combines the consecutive steps of one key into one step. The witness checks the reads that follow a write of
// the same transaction.
func merge(steps []*step) *step {
	whole := *steps[0]
	for _, s := range steps[1:] {
		if !whole.write {
			whole.guards = append(slices.Clone(whole.guards), s.guards...)
			if whole.before == nil {
				whole.before = s.before
			}
			if whole.presence == nil {
				whole.presence = s.presence
			}
		}
		if s.write {
			whole.write, whole.after = true, s.after
		}
	}
	return &whole
}

// guardsOf returns the conditions on single keys that must have held for the transaction to take the given branch.
func guardsOf(r *Request, succeeded bool) (guards []test) {
	if !succeeded && len(r.Compares) > 1 {
		return nil // any of the comparisons may have failed
	}
	for _, c := range r.Compares {
		if g, ok := guardOf(c); ok {
			guards = append(guards, test{g, succeeded})
		}
	}
	return guards
}

// guardOf keeps the comparisons that values decide: of values, and of versions
// or revisions with zero, which ask whether the key is there.
func guardOf(c Compare) (Compare, bool) {
	if c.End != "" {
		return c, false
	}
	if c.Target == TargetValue {
		return c, true
	}
	presence := c.Number == 0 && (c.Relation == Equal || c.Relation == NotEqual || c.Relation == Greater)
	if c.Target == TargetLease || !presence {
		return c, false
	}
	c.Target = TargetVersion
	return c, true
}

// maybeApplied projects an operation whose outcome is unknown. Each write that it
// might have made becomes an optional step, which keeps the comparisons on its own
// key. That allows more than the store does, never less.
func (p *projector) maybeApplied(i int, r *Request, guards []test) {
	for _, s := range p.writesOf(i, r) {
		s.optional = true
		for _, g := range guards {
			if g.compare.Key == s.key {
				s.guards = append(s.guards, g)
			}
		}
		p.add(s)
	}
	if r.Kind != Txn {
		return
	}
	for _, succeeded := range [...]bool{true, false} {
		branch, inner := r.branch(succeeded), slices.Concat(guards, guardsOf(r, succeeded))
		for j := range branch {
			p.maybeApplied(i, &branch[j], inner)
		}
	}
}

// writesOf returns the steps of a put or delete, without any observation.
func (p *projector) writesOf(i int, r *Request) (steps []*step) {
	switch {
	case r.Kind == Put && !r.IgnoreValue:
		return []*step{{key: r.Key, operation: i, write: true, after: cell{true, r.Value}}}
	case r.Kind == Delete && r.End == "":
		return []*step{{key: r.Key, operation: i, write: true}}
	case r.Kind == Delete:
		for _, key := range p.universe {
			if inRange(key, r.Key, r.End) {
				steps = append(steps, &step{key: key, operation: i, write: true})
			}
		}
	}
	return steps
}
