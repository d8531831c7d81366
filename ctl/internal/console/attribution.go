package console

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-db/holdfast/ctl/internal/keys/changeset"
)

// attribution says when and by whom a change was made. The zero value means that both are unknown. A response has no
// attributions at all if the cluster records none.
type attribution struct {
	Time    string `json:"time"`    // RFC 3339
	User    string `json:"user"`    // quoted if it is not printable; "" without authentication, and for an expiry
	Expired string `json:"expired"` // the lease whose expiry deleted the key, or ""
}

func attributionOf(a changeset.Attribution) *attribution {
	if a.Time.IsZero() {
		return &attribution{}
	}
	shown := &attribution{Time: changeset.TimeText(a.Time), Expired: leaseText(a.ExpiredLease)}
	if a.User != "" {
		shown.User = changeset.Text(a.User)
	}
	return shown
}

// recording remembers whether the cluster records times and authors.
type recording struct {
	confirmed atomic.Bool               // final, because a cluster's format is never lowered
	unserved  atomic.Pointer[time.Time] // when a server last lacked the history service
}

// unservedMaxAge is how soon the console notices the upgrade of a server without the history service.
const unservedMaxAge = 30 * time.Second

// timed reports whether the cluster is known to record times and authors. It asks about k, if the user may read k.
func (c *session) timed(ctx context.Context, k key) bool {
	unserved := c.recording.unserved.Load()
	if c.recording.confirmed.Load() || len(c.read) == 0 || unserved != nil && time.Since(*unserved) < unservedMaxAge {
		return c.recording.confirmed.Load()
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	_, err := c.store().MomentOf(ctx, []changeset.Range{{Key: string(c.probeKey(k))}}, changeset.Point{Ago: new(time.Duration)})
	if errors.Is(err, changeset.ErrNoTimes) {
		c.recording.unserved.Store(new(time.Now()))
	} else if err == nil {
		c.recording.confirmed.Store(true)
	}
	return err == nil
}

// lookup asks for the attribution of a key's last change up to a revision.
type lookup struct {
	key      key
	revision int64
	result   **attribution
}

// attribute answers the lookups with one request for each distinct revision, unless the cluster records no times.
func (c *session) attribute(ctx context.Context, lookups ...lookup) error {
	if len(lookups) == 0 || !c.timed(ctx, lookups[0].key) {
		return nil
	}
	byRevision := map[int64][]lookup{}
	for _, l := range lookups {
		byRevision[l.revision] = append(byRevision[l.revision], l)
	}
	return inParallel(slices.Collect(maps.Values(byRevision)), func(group []lookup) error {
		var keys []string
		for _, l := range group {
			keys = append(keys, string(l.key))
		}
		found, err := c.store().Attributions(ctx, keys, group[0].revision)
		// Since the keys were read, the store may have been compacted or replaced, or the user may have lost a permission.
		if errors.As(err, new(*changeset.RevisionError)) || errors.Is(err, changeset.ErrNoTimes) || denied(err) {
			found, err = make([]changeset.Attribution, len(group)), nil
		}
		for i, a := range found {
			*group[i].result = attributionOf(a)
		}
		return err
	})
}
