package console

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfast-db/holdfast/ctl/internal/keyspace"
)

// The limits of a rollback, whose plan is held in memory, and whose preview must name every key.
const (
	rollbackKeysMax  = namesMax
	rollbackBytesMax = nameBytesMax
)

// plan plans a rollback of the request's scope to q.Revision, from the state at a revision (0: the current one).
func (c *session) plan(ctx context.Context, q *request, at int64) (*keyspace.Plan, error) {
	if q.Revision < 1 {
		return nil, failf(kindInvalid, "Revisions start at 1. Enter a revision to roll back to.")
	}
	if err := c.mayChange(q.span()); err != nil {
		return nil, err
	}
	scope, keys, size := keyspace.Selection{{Key: string(q.Key), Prefix: q.Prefix}}, 0, 0
	at, err := c.store().Diff(ctx, scope, q.Revision, at, func(change keyspace.Change) error {
		if change.OnlyGainsLease() {
			return nil
		}
		for _, e := range []*keyspace.Entry{change.Old, change.New} {
			if e != nil {
				size += len(e.Key) + len(e.Value)
			}
		}
		if keys++; keys > rollbackKeysMax || size > rollbackBytesMax {
			return failf(kindRefused, "The console rolls back at most %d keys and %d MiB. Choose a smaller folder, or use holdfast kv rollback.", rollbackKeysMax, rollbackBytesMax>>20)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return c.store().PlanRollback(ctx, scope, q.Revision, at, q.Leased)
}

// preview is a rollback that the user has yet to confirm.
type preview struct {
	comparison
	Leased int `json:"leased"` // keys that are left alone

	Expiring string `json:"expiring,omitempty"` // names the keys that keep a lease which they didn't have
}

func planRollback(ctx context.Context, c *session, q *request) (any, error) {
	p, err := c.plan(ctx, q, 0)
	if err != nil {
		return nil, err
	}
	result := preview{newComparison(p.Revision), len(p.Leased), keyspace.NameKeys(p.Expiring)}
	for _, c := range p.Changes {
		result.add(c)
	}
	return result, nil
}

// rolledBack is the outcome of a rollback.
type rolledBack struct {
	outcome
	Overwritten string `json:"overwritten,omitempty"` // names the keys that another client changed between two steps
}

// rollback applies the plan that was previewed at revision q.Seen.
func rollback(ctx context.Context, c *session, q *request) (any, error) {
	if q.Seen < 1 {
		return nil, failf(kindInvalid, "The rollback has no preview. Preview it first.")
	}
	p, err := c.plan(ctx, q, q.Seen)
	if err != nil {
		return nil, err
	}
	// A rollback in steps continues if the page is closed.
	r, err := c.store().Apply(context.WithoutCancel(ctx), p, keyspace.ApplyOptions{Steps: q.Steps})
	var large *keyspace.TooLargeError
	var conflict *keyspace.ConflictError
	switch {
	case err == nil:
		return rolledBack{outcome{Count: int64(r.Applied), Revision: r.Revision}, keyspace.NameKeys(r.Overwritten)}, nil
	case r.Applied == len(p.Changes):
		return nil, failf(kindConflict, "All changes were written at revision %d, but the keys may differ from revision %d (%v).", r.Revision, q.Revision, err)
	case r.Applied > 0:
		return nil, failf(kindConflict, "The rollback stopped after %d of %d changes: %v. The state before is revision %d.", r.Applied, len(p.Changes), err, p.Revision)
	case errors.As(err, &conflict):
		// An earlier attempt with an unknown outcome may have made the changes.
		if rest, err := c.plan(ctx, q, 0); err == nil && len(rest.Changes) == 0 && len(rest.Leased) <= len(p.Leased) {
			return outcome{Revision: rest.Revision}, nil
		}
		if q.Steps { // or only some of the changes
			return nil, failf(kindConflict, "This attempt wrote nothing: an earlier attempt or another client changed %s after the preview.",
				cmp.Or(keyspace.NameKeys(conflict.Keys), "a key"))
		}
		return nil, failf(kindConflict, "Nothing was rolled back (%v).", err)
	case errors.As(err, &large) && large.Key == "":
		return nil, failf(kindSteps, "Nothing was rolled back: %v. In several transactions, other clients can see a partial rollback.", err)
	case errors.As(err, new(*keyspace.UnknownError)):
		return nil, errUnknownOutcome
	}
	return nil, err
}
