package changeset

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
	Expiring    []string      // keys that keep a lease that the source doesn't have
	Exclusive   []Scope       // disjoint prefixes with changes; a key created in such a prefix after Revision is a conflict
	UnchangedIn map[Scope]int // Unchanged, for each scope of the plan's selection
	Empty       []Scope       // the scopes without a key, both now and in the source

	kept      []Entry             // the first unchanged keys without a lease; only Key and Mod are set
	held      map[string]bool     // keys that have a lease, but none in the source
	hasLeases bool                // some current key has a lease
	hasGaps   bool                // Changes, kept and Exclusive don't cover the selection
	withdrawn []func(Change) bool // select the changes that the caller doesn't want
	planAt    planner
}

// planner makes a plan from the state at a revision (0: the latest).
type planner func(ctx context.Context, at int64) (*Plan, error)

// run makes a plan that can be made again at another revision.
func (planAt planner) run(ctx context.Context, at int64) (*Plan, error) {
	p, err := planAt(ctx, at)
	if err == nil {
		p.planAt = planAt
	}
	return p, err
}

// again makes the same plan from the state at another revision.
func (p *Plan) again(ctx context.Context, at int64) (*Plan, error) {
	q, err := p.planAt.run(ctx, at)
	if err != nil {
		return nil, err
	}
	for _, unwanted := range p.withdrawn {
		q.withdraw(unwanted)
	}
	return q, nil
}

// withdraw removes some changes, and returns their number.
func (p *Plan) withdraw(unwanted func(Change) bool) int {
	before := len(p.Changes)
	p.Changes = slices.DeleteFunc(p.Changes, unwanted)
	p.withdrawn = append(p.withdrawn, unwanted)
	p.hasGaps = p.hasGaps || len(p.Changes) < before
	return before - len(p.Changes)
}

// ManyChanges reports whether the plan has more operations than a server accepts in one transaction by default.
func (p *Plan) ManyChanges() bool { return len(p.Changes)+len(p.Exclusive) > opsDefault }

// Keep withdraws the changes of some keys in a scope, and counts these keys as unchanged.
func (p *Plan) Keep(scope Scope, keys map[string]bool) {
	n := p.withdraw(func(c Change) bool { return keys[c.Key] })
	p.Unchanged += n
	p.UnchangedIn[scope] += n
}

// OnlyMissing withdraws every change of an existing key, and lets other clients create keys in the plan's prefixes. It
// returns the keys that would have been overwritten.
func (p *Plan) OnlyMissing() (kept []string) {
	for _, c := range p.Changes {
		if c.Old != nil && c.New != nil {
			kept = append(kept, c.Key)
		}
	}
	p.withdraw(func(c Change) bool { return c.Old != nil })
	p.Exclusive, p.Expiring = nil, nil
	return kept
}

// add records one key. A key with a lease on either side belongs to a running program, and is changed only if leased
// is set. Such a key keeps its current lease and never gets another, which may have expired or be of another cluster.
func (p *Plan) add(c Change, leased bool) {
	same := sameValue(c.Old, c.New)
	p.hasLeases = p.hasLeases || hasLease(c.Old)
	if hasLease(c.Old) && c.New != nil && !hasLease(c.New) {
		p.held[c.Key] = true
		p.Expiring = append(p.Expiring, c.Key)
	}
	switch {
	case same && !hasLease(c.Old) && len(p.kept) < opsDefault:
		p.Unchanged++
		p.kept = append(p.kept, Entry{Key: c.Key, Mod: c.Old.Mod})
	case same:
		p.Unchanged++
		p.hasGaps = true
	case !leased && (hasLease(c.Old) || hasLease(c.New)):
		p.Leased = append(p.Leased, c.Key)
		p.hasGaps = true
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

func newPlan() *Plan { return &Plan{UnchangedIn: map[Scope]int{}, held: map[string]bool{}} }

// plan plans to make the selection, as of revision at, equal to wanted. If keeps is not nil, the keys that it selects
// are missing from wanted, and are wanted as they are.
func (s Store) plan(ctx context.Context, keys Selection, at int64, wanted source, keeps func(key string) bool, leased bool) (*Plan, error) {
	p, current := newPlan(), s.cursor(keys, at)
	found, changed := map[Scope]bool{}, map[Scope]bool{}
	err := join(ctx, current.next, wanted, func(c Change) error {
		if keeps != nil && keeps(c.Key) {
			c.New = c.Old
		}
		before := len(p.Changes)
		p.add(c, leased)
		for _, scope := range current.keys.scopesOf(c.Key) {
			found[scope] = true
			if len(p.Changes) > before {
				changed[scope] = true
			} else if sameValue(c.Old, c.New) {
				p.UnchangedIn[scope]++
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var exclusive Selection
	for _, scope := range keys {
		if !found[scope] {
			p.Empty = append(p.Empty, scope)
		}
		switch {
		case !scope.Prefix && (changed[scope] || p.UnchangedIn[scope] > 0):
		case scope.Pattern == "" && changed[scope]:
			exclusive = append(exclusive, scope)
		default: // a transaction can't compare a pattern, and the prefix before the wildcard may get unrelated keys all the time
			p.hasGaps = true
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
	return planner(func(ctx context.Context, at int64) (*Plan, error) {
		few, err := s.fewChanges(ctx, keys, to, at)
		if err != nil {
			return nil, err
		}
		if few != nil { // one scan remains, which finds the unchanged keys and their leases
			return s.plan(ctx, keys, few.revision, few.before(), few.omits, leased)
		}
		return s.plan(ctx, keys, at, s.cursor(keys, to).next, nil, leased)
	}).run(ctx, at)
}

// PlanRestore plans to make the selection equal to entries, which must be sorted and within the selection.
func (s Store) PlanRestore(ctx context.Context, keys Selection, entries []Entry, leased bool) (*Plan, error) {
	return planner(func(ctx context.Context, at int64) (*Plan, error) {
		return s.plan(ctx, keys, at, sourceOf(entries), nil, leased)
	}).run(ctx, 0)
}

// PlanImport plans to write entries, whose keys must be distinct. If prune is set, the entries must lie in that
// prefix, and its other keys are deleted.
func (s Store) PlanImport(ctx context.Context, entries []Entry, prune *Scope, leased bool) (*Plan, error) {
	return s.PlanImportAt(ctx, entries, prune, 0, leased)
}

// PlanImportAt is PlanImport from the state at a revision (0: the latest).
func (s Store) PlanImportAt(ctx context.Context, entries []Entry, prune *Scope, at int64, leased bool) (*Plan, error) {
	entries = slices.SortedFunc(slices.Values(entries), func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	keys := make([]string, len(entries))
	for i, e := range entries {
		keys[i] = e.Key
		if prune != nil && !strings.HasPrefix(e.Key, prune.Key) {
			return nil, fmt.Errorf("key %s is outside the prefix %s", Text(e.Key), Text(prune.Key))
		}
	}
	return planner(func(ctx context.Context, at int64) (*Plan, error) {
		if prune != nil {
			return s.plan(ctx, Selection{*prune}, at, sourceOf(entries), nil, leased)
		}
		found, rev, err := s.lookUp(ctx, keys, at)
		if err != nil {
			return nil, err
		}
		p := newPlan()
		p.Revision = rev
		for i, old := range found {
			p.add(Change{Key: keys[i], Old: old, New: &entries[i]}, leased)
		}
		return p, nil
	}).run(ctx, at)
}
