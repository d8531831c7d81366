package changeset

// A plan also depends on the keys that it leaves unchanged. Two plans that change different keys of one prefix would
// otherwise both succeed, and leave a state that neither wants (write skew). A transaction therefore compares as many
// of these keys as it can. That is not always enough: the number of comparisons is limited, and the comparison of a
// range misses deletions. The plan is then made again at the transaction's revision, and must have nothing left to do.

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// applyAtOnce writes a plan in one transaction. It reports whether the comparisons have covered the whole selection.
//
// A comparison also fails for a write that leaves the plan valid, such as a new lock or a put of the same value. Such
// writes may never pause, so the second attempt omits the prefixes, and the third also omits the unchanged keys.
func (s Store) applyAtOnce(ctx context.Context, p *Plan, r *Result) (proven bool, err error) {
	for attempt, current := 1, p; ; attempt++ {
		room := max(0, opsDefault-len(current.Changes)-len(current.Exclusive))
		t := step{plan: current, to: len(current.Changes), kept: current.kept[:min(room, len(current.kept))], frozen: !current.hasLeases}
		err = s.commit(ctx, t, r)
		if len(t.kept) > 0 && errors.As(err, new(*TooLargeError)) {
			t.kept = nil
			err = s.commit(ctx, t, r)
		}
		if !errors.As(err, new(*ConflictError)) || len(t.kept)+len(current.Exclusive) == 0 {
			return err == nil && attempt == 1 && !p.hasGaps && len(t.kept) == len(p.kept), err
		}
		latest, readErr := p.again(ctx, 0)
		if readErr != nil {
			return false, err
		}
		if keys := p.conflicts(p.Changes, latest); len(keys) > 0 {
			return false, &ConflictError{keys}
		}
		current = latest
		current.Changes, current.Exclusive = p.Changes, nil // latest would also create the keys whose leases have expired
		if attempt > 1 {
			current.kept = nil
		}
	}
}

// conflicts returns the keys in which a later plan differs from the expected changes, and the wanted keys that have
// gained a lease. The expiry of a lease that p has seen is no conflict.
func (p *Plan) conflicts(expected []Change, later *Plan) (keys []string) {
	missing := map[string]int64{}
	for _, c := range expected {
		missing[c.Key] = modOf(c.Old)
	}
	for _, c := range later.Changes {
		mod, found := missing[c.Key]
		if found && mod == modOf(c.Old) {
			delete(missing, c.Key)
		} else if c.Old != nil || !p.held[c.Key] {
			keys = append(keys, c.Key)
		}
	}
	for key := range missing {
		keys = append(keys, key)
	}
	for key := range later.held {
		if !p.held[key] {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// MixedError means that all changes are written, but another client had changed other keys of the plan before.
type MixedError struct {
	Keys []string
}

func (e *MixedError) Error() string {
	return "conflict: another client changed " + NameKeys(e.Keys) + " in the meantime, so the keys are a mix of both changes"
}

// readBack checks the selection at the revision of the last transaction. A change of a key that is already written is
// no conflict, because the same change could have followed the last transaction.
func (p *Plan) readBack(ctx context.Context, r *Result) error {
	after, err := p.again(ctx, r.Revision)
	if err != nil {
		return fmt.Errorf("checking for changes by other clients: %w", err)
	}
	written := map[string]bool{}
	for _, c := range p.Changes {
		written[c.Key] = true
	}
	var mixed []string
	for _, key := range p.conflicts(nil, after) {
		if written[key] {
			r.Overwritten = append(r.Overwritten, key)
		} else {
			mixed = append(mixed, key)
		}
	}
	if len(mixed) > 0 {
		return &MixedError{mixed}
	}
	return nil
}
