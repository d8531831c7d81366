package console

import (
	"context"
	"errors"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// revisionMax is the largest integer that the page's script can hold.
const revisionMax = 1<<53 - 1

// moment has the revisions that a point may mean. The user must choose a revision if they differ, or if TooOld is set.
type moment struct {
	Earliest int64  `json:"earliest"`
	Latest   int64  `json:"latest"`
	TooOld   bool   `json:"too_old"` // Earliest is the oldest readable revision
	Time     string `json:"time"`    // RFC 3339; "" if the point is a revision
}

// resolvePoint returns the revision that the readable keys of a scope had at q.Point. No other operation accepts a time, so a
// rollback always goes to the revision that the page has shown.
func resolvePoint(ctx context.Context, c *session, q *request) (any, error) {
	p, err := changeset.ParsePoint(q.Point)
	if err != nil || p.Revision > revisionMax {
		return nil, failf(kindInvalid, `This is neither a revision nor a time. Enter a revision such as 41, a time such as 2026-03-01 15:30:00+01, or "10m ago".`)
	}
	if !p.IsTime() {
		return moment{Earliest: p.Revision, Latest: p.Revision}, nil
	}
	parts, err := c.readable(q.span())
	if err != nil {
		return nil, err
	}
	var ranges []changeset.Range
	for _, part := range parts {
		from, to := part.wire()
		ranges = append(ranges, changeset.Range{Key: from, End: to})
	}
	m, err := c.store().MomentOf(ctx, ranges, p)
	switch {
	case errors.Is(err, changeset.ErrNoTimes), errors.Is(err, changeset.ErrNotRecorded):
		return nil, failf(kindUnsupported, "A time can't be used: %v. Enter a revision.", err)
	case err != nil && failureOf(err).Kind == kindRefused: // such as a time in the future
		return nil, failf(kindInvalid, "The time can't be used: %v.", err)
	}
	return moment{m.Earliest, m.Latest, m.TooOld, changeset.TimeText(m.Time)}, err
}
