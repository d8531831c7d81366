package console

import (
	"context"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

const eventsMax = 20 // in a response

func (c *session) store() changeset.Store {
	return changeset.Store{Client: c.Client, Timeout: c.timeout}
}

// event is a change of a key, compared with the key's previous state. Its kind is "oldest" if that state is compacted.
type event struct {
	change
	Revision int64 `json:"revision"`
	Readable int64 `json:"readable"` // the first revision at which the result can still be read

	By *attribution `json:"by,omitempty"`
}

type keyHistory struct {
	Events    []event `json:"events"`    // newest first
	Older     int64   `json:"older"`     // request.Revision for the next page, or 0
	Compacted int64   `json:"compacted"` // changes before this revision are gone; 0 if none are, or if Older is set
}

// history returns the changes of a key up to q.Revision.
func history(ctx context.Context, c *session, q *request) (any, error) {
	if err := c.mayRead(only(q.Key)); err != nil {
		return nil, err
	}
	h, err := c.store().History(ctx, string(q.Key), q.Revision, eventsMax+1) // one more, for the last diff
	if err != nil {
		return nil, err
	}
	state := func(i int) *changeset.Entry {
		if i == len(h.Events) || h.Events[i].Deleted {
			return nil
		}
		return &h.Events[i].Entry
	}
	result := keyHistory{Events: []event{}, Compacted: h.Compacted}
	timed := h.Attributed && c.timed(ctx, q.Key)
	for i, e := range h.Events {
		if i == eventsMax {
			result.Older, result.Compacted = h.Events[i-1].Mod-1, 0
			break
		}
		shown := event{changeOf(changeset.Change{Key: e.Key, Old: state(i + 1), New: state(i)}), e.Mod, max(e.Mod, h.Compacted), nil}
		if timed {
			shown.By = attributionOf(e.Attribution)
		}
		if e.Deleted {
			shown.Kind = "delete"
		} else if state(i+1) == nil && e.Version > 1 {
			shown.Kind = "oldest"
		}
		result.Events = append(result.Events, shown)
	}
	return result, nil
}

// diff compares the readable keys of a scope at q.Since and at q.Revision.
func diff(ctx context.Context, c *session, q *request) (any, error) {
	if q.Since < 1 {
		return nil, failf(kindInvalid, "Revisions start at 1. Enter a revision to compare with.")
	}
	parts, err := c.readable(q.span())
	if err != nil {
		return nil, err
	}
	result := newComparison(q.Revision)
	for _, part := range parts {
		if part != only(part.from) && part != under(part.from) {
			return nil, failf(kindDenied, "This user may read only %s here, which is not a prefix. Compare a folder inside that range.", part)
		}
		scope := changeset.Scope{Key: string(part.from), Prefix: part != only(part.from)}
		result.Revision, err = c.store().Diff(ctx, changeset.Selection{scope}, q.Since, result.Revision, func(c changeset.Change) error {
			if !c.OnlyGainsLease() {
				result.add(c)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return result, nil
}
