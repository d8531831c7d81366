package console

import (
	"cmp"
	"context"
	"errors"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// preview is a rollback or an import that the user has yet to confirm.
type preview struct {
	comparison
	Leased     int    `json:"leased"`                // keys that are left alone
	LeasedKeys string `json:"leased_keys,omitempty"` // names those keys

	Expiring string `json:"expiring,omitempty"` // names the keys that keep a lease which they didn't have
}

func previewOf(p *changeset.Plan) preview {
	result := preview{newComparison(p.Revision), len(p.Leased), changeset.NameKeys(p.Leased), changeset.NameKeys(p.Expiring)}
	for _, c := range p.Changes {
		result.add(c)
	}
	return result
}

// applied is the outcome of a rollback or an import.
type applied struct {
	outcome
	Overwritten string `json:"overwritten,omitempty"` // names the keys that another client changed between two steps
}

// planWords describe a plan in a failure.
type planWords struct{ noun, participle, source string }

// applyPreviewed makes the plan again from the state at revision q.Seen, and applies it. The transaction compares the keys
// with that state, so it never overwrites a change that the preview didn't show.
func (c *session) applyPreviewed(ctx context.Context, q *request, words planWords, planAt func(revision int64) (*changeset.Plan, error)) (any, error) {
	if q.Seen < 1 {
		return nil, failf(kindInvalid, "The %s has no preview. Preview it first.", words.noun)
	}
	p, err := planAt(q.Seen)
	if err != nil {
		return nil, err
	}
	// Steps continue if the page is closed.
	r, err := c.store().Apply(context.WithoutCancel(ctx), p, changeset.ApplyOptions{Steps: q.Steps})
	var large *changeset.TooLargeError
	var conflict *changeset.ConflictError
	switch {
	case err == nil:
		return applied{outcome{Count: int64(r.Applied), Revision: r.Revision}, changeset.NameKeys(r.Overwritten)}, nil
	case r.Applied == len(p.Changes):
		return nil, failf(kindConflict, "All changes were written at revision %d, but the keys may differ from %s (%v).", r.Revision, words.source, err)
	case r.Applied > 0:
		return nil, failf(kindConflict, "The %s stopped after %d of %d changes: %v. The state before is revision %d.", words.noun, r.Applied, len(p.Changes), err, p.Revision)
	case errors.As(err, &conflict):
		// An earlier attempt with an unknown outcome may have made the changes.
		if rest, err := planAt(0); err == nil && len(rest.Changes) == 0 && len(rest.Leased) <= len(p.Leased) {
			return outcome{Revision: rest.Revision}, nil
		}
		if q.Steps { // or only some of the changes
			return nil, failf(kindConflict, "This attempt wrote nothing: an earlier attempt or another client changed %s after the preview.",
				cmp.Or(changeset.NameKeys(conflict.Keys), "a key"))
		}
		return nil, failf(kindConflict, "Nothing was %s (%v).", words.participle, err)
	case errors.As(err, &large) && large.Key == "":
		return nil, failf(kindSteps, "Nothing was %s: %v. In several transactions, other clients can see a partial %s.", words.participle, err, words.noun)
	case errors.As(err, &large):
		return nil, failf(kindRefused, "The server refused a value: %v. Make the value smaller, or raise the server's limit.", err)
	case errors.As(err, new(*changeset.UnknownError)):
		return nil, errUnknownOutcome
	}
	return nil, err
}
