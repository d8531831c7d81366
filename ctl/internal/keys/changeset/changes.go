package changeset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-db/holdfast/server/api/historypb"
)

// Event is a put or a deletion at revision Mod. A deletion's entry has only Key and Mod.
type Event struct {
	Entry
	Deleted bool
	Attribution
	Previous *Entry // the replaced version, if Query.Previous is set and that version is stored
}

// History lists the changes of some keys.
type History struct {
	Events   []Event // newest first
	Revision int64   // the list is complete up to this revision
	More     bool    // the limit cut off older events
	// Split means that the limit cut off some events of the oldest listed revision.
	Split bool
	// Compacted is the oldest readable revision, or 0 if nothing is compacted or More is set. An event can be older: it
	// is then the value that its key had at Compacted.
	Compacted int64
	// Attributed is false if the server has no history service, so that no event has an attribution.
	Attributed bool
}

// Query selects changes.
type Query struct {
	Ranges      []Range               // disjoint, and at least one
	Match       func(key string) bool // nil: every key of the ranges
	After, UpTo int64                 // the revisions above After, and up to UpTo (0: the latest)
	Limit       int                   // 0: all
	BytesMax    int                   // 0: no limit. After more bytes, the list has gaps, and More is set.
	KeysOnly    bool
	Previous    bool
	Progress    func(events int) // may be nil
}

// History returns the newest events of a key up to a revision (0: the latest), at most limit of them (0: all).
func (s Store) History(ctx context.Context, key string, upTo int64, limit int) (*History, error) {
	return s.Changes(ctx, Query{Ranges: []Range{{Key: key}}, UpTo: upTo, Limit: limit})
}

// Changes returns the newest events that a query selects. A server without the history service can list only single
// keys, and ignores KeysOnly and Previous. For a range of keys, the error is then ErrNoTimes.
func (s Store) Changes(ctx context.Context, q Query) (*History, error) {
	all := &History{Attributed: true}
	for _, r := range q.Ranges {
		h, err := s.pagedHistory(ctx, r, q)
		if errors.Is(err, ErrNoTimes) && r.End == "" {
			h, err = s.replayedHistory(ctx, r.Key, q)
		}
		if err != nil {
			return nil, err
		}
		q.UpTo, all.Revision = h.Revision, h.Revision
		all.Events = append(all.Events, h.Events...)
		all.More, all.Attributed = all.More || h.More, all.Attributed && h.Attributed
		all.Compacted = max(all.Compacted, h.Compacted)
	}
	if len(q.Ranges) > 1 {
		slices.SortStableFunc(all.Events, func(a, b Event) int { return cmp.Compare(b.Mod, a.Mod) })
	}
	if n := q.Limit; n > 0 && len(all.Events) > n {
		all.Events, all.More, all.Split = all.Events[:n], true, all.Events[n].Mod == all.Events[n-1].Mod
	}
	if all.More {
		all.Compacted = 0
	}
	return all, nil
}

// pagedHistory reads the events of one range from the history service. If the limit cuts the list off, the list has at
// least one event beyond the limit.
func (s Store) pagedHistory(ctx context.Context, keys Range, q Query) (*History, error) {
	h := &History{Attributed: true}
	r := &historypb.ChangesRequest{Key: []byte(keys.Key), RangeEnd: []byte(keys.End), AfterRevision: q.After, Revision: q.UpTo, KeysOnly: q.KeysOnly, PrevKv: q.Previous}
	if q.Limit > 0 {
		r.Limit = int64(min(q.Limit, pageKeysMax)) + 1
	}
	for size := 0; ; {
		page, err := callHistory(ctx, s, historypb.HistoryClient.Changes, r)
		if err != nil {
			return nil, s.explainPage(ctx, err, keys, r)
		}
		r.Revision = cmp.Or(r.Revision, page.Header.GetRevision())
		h.Revision, h.Compacted = r.Revision, page.CompactRevision
		for _, c := range page.Changes {
			if q.Match == nil || q.Match(string(c.Kv.Key)) {
				h.Events = append(h.Events, eventOf(c))
			}
		}
		if !page.More || q.Limit > 0 && len(h.Events) > q.Limit {
			return h, nil
		}
		if size += proto.Size(page); q.BytesMax > 0 && size > q.BytesMax {
			h.More = true
			return h, nil
		}
		last := page.Changes[len(page.Changes)-1].Kv
		r.OlderThan = &mvccpb.KeyValue{Key: last.Key, ModRevision: last.ModRevision, Version: last.Version}
		r.Limit = min(4*r.Limit, pageKeysMax) // Match may reject most changes
		if q.Progress != nil {
			q.Progress(len(h.Events))
		}
	}
}

func (s Store) explainPage(ctx context.Context, err error, keys Range, r *historypb.ChangesRequest) error {
	switch {
	case denied(err):
		return fmt.Errorf("reading %v: %w", keys, err)
	case r.OlderThan != nil && errors.Is(err, rpctypes.ErrCompacted):
		return errors.New("a compaction removed changes while they were being listed: try again")
	}
	return s.explain(ctx, err, Scope{Key: keys.Key}, max(r.AfterRevision, r.Revision))
}

func eventOf(c *historypb.Change) Event {
	e := Event{Entry: *entryOf(c.Kv), Deleted: c.Kv.Version == 0, Attribution: attributionOf(c.Attribution)}
	if c.PrevKv != nil {
		e.Previous = entryOf(c.PrevKv)
	}
	return e
}

// replayedHistory reads the events of one key through etcd's API.
func (s Store) replayedHistory(ctx context.Context, key string, q Query) (*History, error) {
	h, err := s.replayKey(ctx, key, q.UpTo, q.Limit)
	if err != nil {
		return nil, err
	}
	if q.After > h.Revision && q.UpTo == 0 {
		return nil, &RevisionError{Revision: q.After, Latest: h.Revision}
	}
	if i := slices.IndexFunc(h.Events, func(e Event) bool { return e.Mod <= q.After }); i >= 0 {
		h.Events, h.More = h.Events[:i], false
	}
	return h, nil
}
