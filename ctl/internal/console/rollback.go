package console

import (
	"context"
	"fmt"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// The limits of a rollback, whose plan is held in memory, and whose preview must name every key.
const (
	rollbackKeysMax  = namesMax
	rollbackBytesMax = nameBytesMax
)

// plan plans a rollback of the request's scope to q.Revision, from the state at a revision (0: the current one).
func (c *session) plan(ctx context.Context, q *request, at int64) (*changeset.Plan, error) {
	if q.Revision < 1 {
		return nil, failf(kindInvalid, "Revisions start at 1. Enter a revision to roll back to.")
	}
	if err := c.mayChange(q.span()); err != nil {
		return nil, err
	}
	scope, keys, size := changeset.Selection{{Key: string(q.Key), Prefix: q.Prefix}}, 0, 0
	at, err := c.store().Diff(ctx, scope, q.Revision, at, func(change changeset.Change) error {
		if change.OnlyGainsLease() {
			return nil
		}
		for _, e := range []*changeset.Entry{change.Old, change.New} {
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

func planRollback(ctx context.Context, c *session, q *request) (any, error) {
	p, err := c.plan(ctx, q, 0)
	if err != nil {
		return nil, err
	}
	return previewOf(p), nil
}

// rollback applies the plan that was previewed at revision q.Seen.
func rollback(ctx context.Context, c *session, q *request) (any, error) {
	words := planWords{"rollback", "rolled back", fmt.Sprint("revision ", q.Revision)}
	return c.applyPreviewed(ctx, q, words, func(at int64) (*changeset.Plan, error) { return c.plan(ctx, q, at) })
}
