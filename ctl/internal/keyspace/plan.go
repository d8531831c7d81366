package keyspace

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Plan is a set of changes, with the state that they expect.
type Plan struct {
	Revision    int64         // at which each Old was read
	Changes     []Change      // in key order; New has only the key, the value and the lease to write
	Unchanged   int           // keys that already have the wanted value
	Leased      []string      // keys that differ, but are left alone because of a lease
	Exclusive   []Scope       // disjoint prefixes with changes; a key created in such a prefix after Revision is a conflict
	UnchangedIn map[Scope]int // Unchanged, for each scope of the plan's selection
}

// ManyChanges reports whether the plan has more operations than a server accepts in one transaction by default.
func (p *Plan) ManyChanges() bool { return len(p.Changes)+len(p.Exclusive) > opsDefault }

// Keep withdraws the changes of some keys in a scope, and counts these keys as unchanged.
func (p *Plan) Keep(scope Scope, keys map[string]bool) {
	before := len(p.Changes)
	p.Changes = slices.DeleteFunc(p.Changes, func(c Change) bool { return keys[c.Key] })
	p.Unchanged += before - len(p.Changes)
	p.UnchangedIn[scope] += before - len(p.Changes)
}

// OnlyMissing withdraws every change of an existing key, and lets other clients create keys in the plan's prefixes. It
// returns the keys that would have been overwritten.
func (p *Plan) OnlyMissing() (kept []string) {
	var additions []Change
	for _, c := range p.Changes {
		if c.Old == nil {
			additions = append(additions, c)
		} else if c.New != nil {
			kept = append(kept, c.Key)
		}
	}
	p.Changes, p.Exclusive = additions, nil
	return kept
}

// add records one key. A key with a lease on either side belongs to a running program, and is changed only if leased
// is set. Such a key keeps its current lease and never gets another, which may have expired or be of another cluster.
func (p *Plan) add(c Change, leased bool) {
	switch {
	case sameValue(c.Old, c.New):
		p.Unchanged++
	case !leased && (c.Old != nil && c.Old.Lease != 0 || c.New != nil && c.New.Lease != 0):
		p.Leased = append(p.Leased, c.Key)
	default:
		if c.New != nil {
			c.New = &Entry{Key: c.Key, Value: c.New.Value}
			if c.Old != nil {
				c.New.Lease = c.Old.Lease
			}
		}
		p.Changes = append(p.Changes, c)
	}
}

// plan plans to make the selection, as of revision at, equal to wanted.
func (s Store) plan(ctx context.Context, keys Selection, at int64, wanted source, leased bool) (*Plan, error) {
	p, current, unchanged := &Plan{UnchangedIn: map[Scope]int{}}, s.cursor(keys, at), make([]int, len(keys))
	err := join(ctx, current.next, wanted, func(c Change) error {
		p.add(c, leased)
		for i, scope := range keys {
			if scope.Has(c.Key) && sameValue(c.Old, c.New) {
				unchanged[i]++
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var exclusive Selection
	for i, scope := range keys {
		p.UnchangedIn[scope] = unchanged[i]
		// A transaction can't compare a pattern, and the prefix before the wildcard may get unrelated keys all the time.
		if scope.Prefix && scope.Pattern == "" && slices.ContainsFunc(p.Changes, func(c Change) bool { return scope.Has(c.Key) }) {
			exclusive = append(exclusive, scope)
		}
	}
	p.Revision, p.Exclusive = current.rev, exclusive.Ranges()
	return p, nil
}

// PlanRollback plans to return the selection from its state at revision at (0: the latest) to its state at revision to.
func (s Store) PlanRollback(ctx context.Context, keys Selection, to, at int64, leased bool) (*Plan, error) {
	if to < 1 {
		return nil, fmt.Errorf("revision %d is invalid: revisions start at 1", to)
	}
	return s.plan(ctx, keys, at, s.cursor(keys, to).next, leased)
}

// PlanRestore plans to make the selection equal to entries, which must be sorted and within the selection.
func (s Store) PlanRestore(ctx context.Context, keys Selection, entries []Entry, leased bool) (*Plan, error) {
	return s.plan(ctx, keys, 0, sourceOf(entries), leased)
}

// PlanImport plans to write entries, whose keys must be distinct. If prune is set, the entries must lie in that
// prefix, and its other keys are deleted.
func (s Store) PlanImport(ctx context.Context, entries []Entry, prune *Scope, leased bool) (*Plan, error) {
	entries = slices.SortedFunc(slices.Values(entries), func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	keys := make([]string, len(entries))
	for i, e := range entries {
		if keys[i] = e.Key; prune != nil && !strings.HasPrefix(e.Key, prune.Key) {
			return nil, fmt.Errorf("key %s is outside the prefix %s", Text(e.Key), Text(prune.Key))
		}
	}
	if prune != nil {
		return s.PlanRestore(ctx, Selection{*prune}, entries, leased)
	}
	found, rev, err := s.lookUp(ctx, keys)
	if err != nil {
		return nil, err
	}
	p := &Plan{Revision: rev}
	for i, old := range found {
		p.add(Change{Key: keys[i], Old: old, New: &entries[i]}, leased)
	}
	return p, nil
}
